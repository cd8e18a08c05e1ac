// Real servers that are alone although their flags imply a cluster: what they refuse, and that their advice works.
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts, poll } from './atlas-process.js'

afterEach(cleanUp)

class Server {
  readonly directory = join(tempDirectory(), 'data')
  readonly id: string
  readonly #ports: readonly number[]

  constructor(id: string, ports: readonly number[]) {
    this.id = id
    this.#ports = ports
  }

  static async create(id: string): Promise<Server> {
    return new Server(id, await freePorts(3))
  }

  get peer(): string {
    return `${this.id}:127.0.0.1:${this.#ports[1]}`
  }

  get http(): string {
    return `127.0.0.1:${this.#ports[2]}`
  }

  spawn(...flags: readonly string[]): AtlasProcess {
    const [resp, raft] = this.#ports
    const addresses = [`--listen=127.0.0.1:${resp}`, `--raft-addr=127.0.0.1:${raft}`, `--http=${this.http}`]
    const own = [`--raft-node-id=${this.id}`, `--data-dir=${this.directory}`, ...addresses]
    return new AtlasProcess('helios-atlasd.js', [...own, ...flags])
  }

  async start(...flags: readonly string[]): Promise<AtlasProcess> {
    const process = this.spawn(...flags)
    await process.waitForOutput('Serving clients')
    await poll(async () => (await this.fetch('/readyz')).ok)
    return process
  }

  fetch(path: string, init?: RequestInit): Promise<Response> {
    return fetch(`http://${this.http}${path}`, init)
  }

  /** Sends the commands on one connection, and returns the last reply or the text of its error. */
  async ask(...lines: readonly string[]): Promise<unknown> {
    const client = await RespClient.connect(this.#ports[0] ?? 0)
    const replies = await Promise.all(lines.map((line) => client.call(...line.split(' ')))).finally(() =>
      client.close(),
    )
    const reply = replies.at(-1)
    return reply instanceof Error ? reply.message : reply
  }

  /** Leaves the key `k` in the directory, and a compacted log. */
  async tryAlone(): Promise<void> {
    const process = await this.start('--raft=false', '--snapshot-keep=0')
    expect(await this.ask('SET k v')).toBe('OK')
    await this.ask('RAFT SNAPSHOT')
    await process.kill('SIGTERM')
  }
}

const joinFlagIn = (text: string): readonly string[] => /(--raft-join) (\S+:\d+)/.exec(text)?.slice(1) ?? []

async function failureOf(process: AtlasProcess): Promise<string> {
  expect(await process.exited).toEqual({ code: 1, signal: null })
  return process.stderr
}

describe('a new server with an id and a Raft address but no peers', { timeout: 180_000 }, () => {
  it('a new server without peers stays ready, and refuses every kind of write until another node joins', async () => {
    const server = await Server.create('node-1')
    await server.start()
    const writes = [['SET k v'], ['DEL k'], ['FLUSHALL'], ['SELECT 1', 'INCR n'], ['MULTI', 'SET k v', 'EXEC']]
    for (const lines of [...writes, ["EVAL redis.call('SET','k','v') 0"], ['SCRIPT LOAD return(1)']]) {
      expect(await server.ask(...lines), lines.join()).toMatch(/^CLUSTERDOWN /)
    }
    const put = { method: 'PUT', body: '{"value":"v"}' }
    let message = ''
    for (const request of [put, { method: 'DELETE' }, { ...put, headers: { 'Idempotency-Key': 'one' } }]) {
      const response = await server.fetch('/kv/k', request)
      const { error } = (await response.json()) as { error: { outcome: string; message: string } }
      expect([response.status, error.outcome]).toEqual([409, 'rejected'])
      message = error.message
    }
    expect(message).toMatch(/--raft-peers node-2:127\.0\.0\.1:\d+,node-3:.*--raft=false/)
    expect([await server.ask('GET k'), (await server.fetch('/readyz')).status]).toEqual([null, 200])
    const doctor = new AtlasProcess('atlasctl.js', ['doctor', `--addr=${server.http}`])
    expect([(await doctor.exited).code, doctor.stdout]).toEqual([1, expect.stringContaining('but no peers')])

    const other = await Server.create('node-2')
    await other.spawn(...joinFlagIn(message)).waitForOutput('Joined the cluster')
    expect([await server.ask('SET k v'), await other.ask('GET k')]).toEqual(['OK', 'v'])
  })

  it('a new server without peers refuses writes after a snapshot and a restart, until it gets --raft=false', async () => {
    const server = await Server.create('node-1')
    const first = await server.start('--snapshot-keep=0')
    await server.ask('RAFT SNAPSHOT')
    await first.kill('SIGTERM')
    const second = await server.start()
    expect(await server.ask('SET k v')).toMatch(/^CLUSTERDOWN /)
    await second.kill()
    await server.start('--raft=false')
    expect(await server.ask('SET k v')).toBe('OK')
  })
})

describe('a server that was written to while alone', { timeout: 180_000 }, () => {
  it('a written server refuses to start with peers, and creates a cluster with them once its directory is moved', async () => {
    const [server, other] = await Promise.all([Server.create('node-1'), Server.create('node-2')])
    await server.tryAlone()
    const peers = `--raft-peers=${server.peer},${other.peer}`
    expect(await failureOf(server.spawn(peers))).toContain(`move ${JSON.stringify(server.directory)} away`)
    renameSync(server.directory, `${server.directory}.old`)
    await Promise.all([server.start(peers), other.start(peers)])
    expect([await server.ask('INCR n'), await other.ask('INCR n')]).toEqual([1, 2])
  })

  it('a written server refuses to start with --raft-join, keeps its data without it, and starts with peers after it has grown and shrunk', async () => {
    const [server, other] = await Promise.all([Server.create('node-1'), Server.create('node-2')])
    await server.tryAlone()
    const failure = await failureOf(server.spawn(`--raft-join=${other.http}`))
    expect(failure).toContain('To keep its data, start it without --raft-join')
    const first = await server.start('--snapshot-keep=0')
    expect(await server.ask('INCR n')).toBe(1)
    await other.spawn(...joinFlagIn(failure)).waitForOutput('Joined the cluster')
    expect(await other.ask('GET k')).toBe('v')
    await poll(async () => (await server.ask('RAFT REMOVE node-2')) === 'OK')
    await server.ask('RAFT SNAPSHOT')
    await first.kill('SIGTERM')
    await server.start(`--raft-peers=${other.peer}`)
    expect(await server.ask('INCR n')).toBe(2)
  })
})
