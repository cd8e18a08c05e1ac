// GET /metrics of a server that has clients.
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import parse from 'parse-prometheus-text-format'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { serverStorage } from '../../src/node/storage.js'
import { RespClient } from '../../src/resp/resp-client.js'
import { AtlasService } from '../../src/server/atlas-service.js'
import { freePorts } from '../integration/atlas-process.js'
import { promtool } from '../support/prometheus-tools.js'
import { has } from '../../../../test/support/facilities.js'
import { samplesIn } from '../../../../test/support/samples.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf } from './access.js'

const directory = tempDirectory('atlas-metrics-')
const quiet = { debug() {}, info() {}, warn() {}, error() {} }
let service: AtlasService
let client: RespClient
let url: string
let ownPort: number
let respPort: number

beforeAll(async () => {
  const [resp = 0, raft = 0, http = 0, metrics = 0] = await freePorts(4)
  ownPort = metrics
  respPort = resp
  const ports = { listen: resp, 'raft-addr': raft, http, metrics }
  const flags = Object.entries(ports).map(([name, port]) => `--${name}=127.0.0.1:${port}`)
  const options = resolveAtlasOptions(
    [...flags, `--data-dir=${directory}`, '--raft-node-id=n1', '--raft=false'],
    {},
  ) as AtlasOptions
  const storage = await serverStorage(options)
  const loggers = { logger: quiet, raftLogger: quiet }
  service = new AtlasService({ options, access: await accessOf({}), storage, ...loggers, onFatal: () => {} })
  await service.start()
  client = await RespClient.connect(resp)
  url = `http://127.0.0.1:${http}/metrics`
})

afterAll(async () => {
  client.close()
  await service.stop()
})

const read = async (): Promise<Map<string, number>> => samplesIn(await (await fetch(url)).text())

describe('GET /metrics', () => {
  it('/metrics counts client commands, connections and stored keys', async () => {
    const before = await read()
    await client.call('MSET', 'a', '1', 'b', '2', 'c', '3')
    await client.call('PEXPIRE', 'a', '0')
    await client.call('PEXPIRE', 'b', '100000')
    await client.call('GET', 'c')
    const after = await read()
    const grown = (name: string) => (after.get(`${name}{node="n1"}`) ?? 0) - (before.get(`${name}{node="n1"}`) ?? 0)
    expect(grown('atlas_commands_total')).toBe(4)
    expect(after.get('atlas_connected_clients{node="n1"}')).toBe(1)
    expect(after.get('atlas_keys{db="0",node="n1"}')).toBe(2)
    expect(after.get('atlas_volatile_keys{db="0",node="n1"}')).toBe(1)
    expect(grown('atlas_data_bytes')).toBeGreaterThan(0)
    expect(after.get('raft_state{node="n1"}')).toBe(2)
    expect(grown('raft_commits_total')).toBeGreaterThanOrEqual(3)
    expect(after.get('process_resident_memory_bytes{node="n1"}')).toBeGreaterThan(0)
  })

  it('/metrics counts expired keys', async () => {
    const expired = async () => (await read()).get('atlas_expired_keys_total{node="n1"}') ?? 0
    const before = await expired()
    await client.call('SET', 'short', '1', 'PX', '1')
    while ((await client.call('EXISTS', 'short')) === 1);
    // Log time advances with the next entry.
    await client.call('SET', 'c', '4')
    expect((await expired()) - before).toBe(1)
  })

  it('/metrics counts protocol errors', async () => {
    const socket = connect(respPort, '127.0.0.1')
    socket.end('GET / HTTP/1.1\r\n\r\n')
    let reply = ''
    for await (const chunk of socket) reply += String(chunk)
    expect(reply).toMatch(/^-ERR Protocol error/)
    expect((await read()).get('atlas_protocol_errors_total{node="n1"}')).toBe(1)
  })

  it('the command error counter in /metrics counts temporary server errors such as BUSY, but not errors caused by invalid requests', async () => {
    const errors = async () => {
      const counts = [...(await read())].filter(([name]) => name.startsWith('atlas_command_errors_total'))
      return Object.fromEntries(counts.map(([name, count]) => [/error="(\w+)"/.exec(name)?.[1], count]))
    }
    const none = { BUSY: 0, CLUSTERDOWN: 0, OOM: 0, TIMEOUT: 0, UNKNOWN: 0 }
    expect(await errors()).toEqual(none)
    await client.call('EVAL', "return redis.error_reply('constructor is no kind')", '0')
    await client.call('INCR', 'a', 'b', 'c')
    expect(await errors()).toEqual(none)
    await client.call('EVAL', "return redis.error_reply('BUSY for a test')", '0')
    expect(await errors()).toEqual({ ...none, BUSY: 1 })
  })

  it('/metrics has the Prometheus content type and rejects POST', async () => {
    const answer = await fetch(url)
    expect(answer.headers.get('Content-Type')).toMatch(/^text\/plain; version=0\.0\.4/)
    expect((await fetch(url, { method: 'POST' })).status).toBe(405)
  })

  it("metric names and types follow promtool's conventions", async () => {
    for (const { name, help, type } of parse(await (await fetch(url)).text())) {
      expect([name, help === '']).toEqual([name, false])
      expect([name, type === 'COUNTER']).toEqual([name, name.endsWith('_total')])
      expect(name).toMatch(/^[a-z][a-z0-9_]*$/)
      expect(name).not.toMatch(/_(count|sum|bucket|ms|gauge|counter|histogram|summary)$/)
    }
  })

  it.runIf(has('prometheus'))('/metrics passes promtool check under load', async () => {
    const written = Array.from({ length: 200 }, (_, at) => client.call('SET', `k${at}`, 'x'))
    const page = await (await fetch(url)).text()
    await Promise.all(written)
    expect(promtool(['check', 'metrics'], page)).toEqual({ status: 0, said: '' })
  })

  it('the --metrics port serves /metrics but no data or admin route', async () => {
    const ask = (path: string) => fetch(`http://127.0.0.1:${ownPort}${path}`)
    expect(samplesIn(await (await ask('/metrics')).text()).get('raft_state{node="n1"}')).toBe(2)
    for (const path of ['/kv', '/kv/a', '/admin/status', '/admin/backup']) expect((await ask(path)).status).toBe(404)
  })

  it('the metrics reference lists exactly the Atlas KV metrics that exist', async () => {
    const names = parse(await (await fetch(url)).text()).map(({ name }) => name)
    const page = readFileSync(new URL('../../docs/metrics.md', import.meta.url), 'utf8')
    const cells = [...page.matchAll(/^\| (`atlas_[^|]+) \|/gm)].map(([, cell = '']) => cell)
    const rows = cells.flatMap((cell) => [...cell.matchAll(/`(\w+)`/g)].map(([, name = '']) => name))
    expect(rows.sort()).toEqual(names.filter((name) => name.startsWith('atlas_')).sort())
  })
})
