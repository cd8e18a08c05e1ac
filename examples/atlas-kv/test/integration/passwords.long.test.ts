// A cluster of real processes with passwords, and popular clients: each authenticates in its documented way and gets
// its user's permissions. Passwords are rotated while everything runs.
import { spawnSync } from 'node:child_process'
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Redis, type RedisOptions } from 'ioredis'
import { createClient } from 'redis'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasCluster, AtlasProcess, cleanUp, freePorts, poll } from './atlas-process.js'

const SECRETS = /first-pass|second-pass|ann-pass|bob-pass/
let cluster: AtlasCluster
let files: { readonly passwords: string; readonly users: string }
const clients: Redis[] = []

/** Replaces the file atomically, as editors and orchestrators do. */
function write(path: string, ...lines: readonly string[]): void {
  writeFileSync(`${path}.new`, `${lines.join('\n')}\n`, { mode: 0o600 })
  renameSync(`${path}.new`, path)
}

function ioredis(id: string, options: Pick<RedisOptions, 'username' | 'password'>): Redis {
  const client = new Redis({ host: '127.0.0.1', port: cluster.node(id).resp, retryStrategy: () => 20, ...options })
  client.on('error', () => {})
  clients.push(client)
  return client
}

beforeEach(async () => {
  const directory = tempDirectory()
  files = { passwords: join(directory, 'passwords'), users: join(directory, 'users') }
  write(files.passwords, 'first-pass')
  write(files.users, 'ann read ann-pass', 'bob write bob-pass')
  cluster = await AtlasCluster.start([`--requirepass-file=${files.passwords}`, `--users-file=${files.users}`])
})
afterEach(async () => {
  for (const client of clients.splice(0)) client.disconnect()
  const output = [...cluster.processes.values()].map(({ stdout, stderr }) => stdout + stderr).join('')
  await cleanUp()
  expect(output).not.toMatch(SECRETS)
})

describe('a cluster with passwords', () => {
  it("ioredis and node-redis authenticate by password and by user, with that user's permissions", async () => {
    await ioredis('node-1', { password: 'first-pass' }).set('key', 'value')
    const reader = ioredis('node-2', { username: 'ann', password: 'ann-pass' })
    expect(await reader.get('key')).toBe('value')
    await expect(reader.set('key', 'x')).rejects.toThrow("NOPERM this user has no permissions to run the 'set' command")
    const url = (user: string) => `redis://${user}@127.0.0.1:${cluster.node('node-3').resp}`
    for (const RESP of [2, 3] as const) {
      const writer = await createClient({ url: url('bob:bob-pass'), RESP }).connect()
      expect(await writer.set('key', 'value')).toBe('OK')
      await expect(writer.flushAll()).rejects.toThrow('NOPERM')
      writer.destroy()
      const admin = await createClient({ url: url(':first-pass'), RESP }).connect()
      expect(await admin.get('key')).toBe('value')
      admin.destroy()
      await expect(
        createClient({ url: url(':wrong'), RESP, socket: { reconnectStrategy: false } }).connect(),
      ).rejects.toThrow('WRONGPASS')
    }
  })

  it.runIf(has('redisTools'))('redis-cli and redis-benchmark authenticate with a password', () => {
    const port = ['-p', String(cluster.node('node-1').resp)]
    const run = (program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string => {
      const { stdout, stderr } = spawnSync(program, [...port, ...args], { env: { ...process.env, ...env } })
      return `${stdout}${stderr}`
    }
    expect(run('redis-cli', ['SET', 'k', 'v'])).toBe('NOAUTH Authentication required.\n\n')
    for (const more of [[], ['-3']]) {
      expect(run('redis-cli', [...more, 'SET', 'k', 'v'], { REDISCLI_AUTH: 'first-pass' })).toBe('OK\n')
      expect(run('redis-cli', [...more, '--no-auth-warning', '--user', 'ann', '--pass', 'ann-pass', 'GET', 'k'])).toBe(
        'v\n',
      )
    }
    expect(run('redis-cli', ['--no-auth-warning', '-a', 'wrong', 'GET', 'k'])).toContain('WRONGPASS')
    const benchmark = run('redis-benchmark', ['-a', 'first-pass', '-t', 'set,get', '-P', '16', '-n', '2000', '-q'])
    expect(benchmark).not.toMatch(/error/i)
    expect(benchmark.match(/requests per second/g)).toHaveLength(2)
  })

  it('a password is rotated while clients work, and connections that used the old one are closed', async () => {
    const old = ioredis('node-1', { password: 'first-pass' })
    await old.set('key', '1')
    write(files.passwords, 'first-pass', 'second-pass')
    for (const { http } of cluster.nodes) {
      const headers = { Authorization: 'Bearer second-pass' }
      await poll(async () => (await fetch(`http://127.0.0.1:${http}/kv/key`, { headers })).status === 200)
    }
    const next = ioredis('node-1', { password: 'second-pass' })
    const ended = new Promise((resolve) => old.once('close', resolve))
    expect([await old.incr('key'), await next.incr('key')]).toEqual([2, 3])
    write(files.passwords, 'second-pass')
    await ended
    expect(await next.incr('key')).toBe(4)
    await expect(ioredis('node-1', { password: 'first-pass' }).get('key')).rejects.toThrow('WRONGPASS')
  })
})

// Atlas KV promise: password as a flag
it('a server warns that --requirepass is visible in the process list, and exits on an unreadable password file', async () => {
  const [resp = 0, raft = 0] = await freePorts(2)
  const own = [`--listen=127.0.0.1:${resp}`, `--raft-addr=127.0.0.1:${raft}`, `--data-dir=${tempDirectory()}`]
  const server = new AtlasProcess('helios-atlasd.js', [...own, '--requirepass=first-pass'])
  await server.waitForOutput('--requirepass is visible in the process list')
  await server.waitForOutput('Serving clients')
  await server.kill()
  const refused = new AtlasProcess('helios-atlasd.js', [...own, '--requirepass-file=/nonexistent/file'])
  expect(await refused.exited).toEqual({ code: 1, signal: null })
  expect(refused.stderr).toBe(
    'helios-atlasd: cannot read the file of --requirepass-file: there is no such file or directory; check the path (ENOENT); its path is not shown, in case it is the content instead\n',
  )
})
