// A real server whose reserve exceeds its disk names --disk-reserve wherever an operator looks, and reloads it.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RaftStatus } from 'helios-raft'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import { RespClient } from '../../src/resp/resp-client.js'
import { runOperatorCommand } from '../../src/tools/operator.js'
import { has } from '../../../../test/support/facilities.js'
import { poll } from '../../../../test/support/poll.mjs'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

const LIBRARY_TERMS = /diskReserveBytes|addsData|(status|reconfigure)\(\)/

afterEach(cleanUp)

async function startServer(reserve: string) {
  const [resp = 0, http, raft] = await freePorts(3)
  const directory = tempDirectory()
  const file = join(directory, 'atlas.yaml')
  const configure = (size: string | null): void =>
    writeFileSync(file, `atlas:\n  data_dir: ${JSON.stringify(directory)}\n${size ? `  disk_reserve: ${size}\n` : ''}`)
  configure(reserve)
  const address = `127.0.0.1:${http}`
  const flags = [`--listen=127.0.0.1:${resp}`, `--raft-addr=127.0.0.1:${raft}`, `--http=${address}`]
  const server = new AtlasProcess('helios-atlasd.js', [`--config=${file}`, ...flags])
  await server.waitForOutput(/is the LEADER/)
  const client = await RespClient.connect(resp)
  onTestFinished(() => client.close())
  const get = async (path: string, init?: RequestInit) => await (await fetch(`http://${address}${path}`, init)).text()
  const reserveBytes = async () => (JSON.parse(await get('/admin/status')) as RaftStatus).diskSpace?.reserveBytes
  const reload = async (size: string | null): Promise<void> => {
    const before = await reserveBytes()
    configure(size)
    server.child.kill('SIGHUP')
    await poll(async () => (await reserveBytes()) !== before)
  }
  return { server, client, address, get, reserveBytes, reload }
}

it.runIf(has('unixSignals'))(
  'a full server names --disk-reserve and advises no deletion, and removing the setting restores the default',
  async () => {
    const { server, client, address, get, reserveBytes, reload } = await startServer('1000000gb')
    await server.waitForOutput(/Disk is full/)
    const doctor = await runOperatorCommand(resolveAtlasctlOptions(['doctor', '--addr', address]) as OperatorCommand)
    const texts = {
      resp: String(await client.call('DEL', 'key')),
      http: await get('/kv/key', { method: 'DELETE' }),
      raftStatus: String(await client.call('RAFT', 'STATUS')),
      adminStatus: await get('/admin/status'),
      readiness: await get('/readyz?verbose'),
      page: await get('/', { headers: { Accept: 'text/html' } }),
      doctor: doctor.text,
      log: server.stdout,
    }
    expect(texts.resp).toContain('OOM the disks are nearly full; not applied')
    for (const [place, text] of Object.entries(texts)) {
      expect(text, place).toContain('--disk-reserve')
      expect(text, place).not.toMatch(LIBRARY_TERMS)
      expect(text, place).not.toMatch(/delete (data|keys)/i)
    }

    await reload('1mb')
    expect([await reserveBytes(), await client.call('SET', 'key', 'value')]).toEqual([2 ** 20, 'OK'])
    await reload(null)
    const withoutSetting = await reserveBytes()
    await reload('0')
    await reload('auto')
    expect(await reserveBytes()).toBe(withoutSetting)
    expect(withoutSetting).toBeGreaterThan(2 ** 20)
  },
)
