// Typical usage, with three real processes, real clients and real disks.
import { spawn } from 'node:child_process'
import { Cluster } from 'ioredis'
import { createClient, createCluster } from 'redis'
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { has } from '../../../../test/support/facilities.js'
import { AtlasCluster, STABLE_LEADER_TIMINGS, cleanUp, poll } from './atlas-process.js'
import { connect, disconnect } from './redis-clients.js'

async function run(command: string, args: readonly string[]): Promise<{ code: number | null; output: string }> {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const code = await new Promise<number | null>((resolve) => child.once('close', resolve))
  return { code, output }
}

afterEach(async () => {
  disconnect()
  await cleanUp()
})

describe('a cluster of three processes', () => {
  it('ioredis and node-redis read on every node what was just written on another', async () => {
    const cluster = await AtlasCluster.start()
    const all = cluster.nodes.map(({ id }) => connect(cluster, id))
    for (let i = 0; i < 300; i++) {
      const writer = all[i % 3]
      await writer?.set('key', `value-${i}`)
      const seen = await Promise.all(all.map((client) => client.get('key')))
      expect(seen).toEqual([`value-${i}`, `value-${i}`, `value-${i}`])
    }
    for (const { resp } of cluster.nodes) {
      const client = await createClient({ socket: { host: '127.0.0.1', port: resp } }).connect()
      expect(await client.get('key')).toBe('value-299')
      expect(await client.set('blob', Buffer.of(0, 13, 10, 255), { EX: 100 })).toBe('OK')
      expect(await client.ttl('blob')).toBeGreaterThan(90)
      expect(await client.incr(`counter-${resp}`)).toBe(1)
      expect(await client.mGet(['key', 'none'])).toEqual(['value-299', null])
      client.destroy()
    }
    const binary = await all[1]?.getBuffer('blob')
    expect(binary?.equals(Buffer.of(0, 13, 10, 255))).toBe(true)
  })

  it('pipelined Redis commands are answered in order, and each read sees the earlier writes in the pipeline, even on a follower', async () => {
    const cluster = await AtlasCluster.start()
    for (const { id } of cluster.nodes) {
      const pipeline = connect(cluster, id).pipeline()
      for (let i = 0; i < 50; i++) {
        pipeline
          .set(`p-${i % 5}`, String(i))
          .incr('n')
          .get(`p-${i % 5}`)
      }
      const replies = (await pipeline.exec()) ?? []
      expect(replies.every(([error]) => error === null)).toBe(true)
      expect(replies.filter((_, i) => i % 3 === 2).map(([, value]) => value)).toEqual(
        Array.from({ length: 50 }, (_, i) => String(i)),
      )
      const counts = replies.filter((_, i) => i % 3 === 1).map(([, value]) => value as number)
      expect(counts).toEqual(counts.map((_, i) => (counts[0] ?? 0) + i))
    }
    expect(await connect(cluster, 'node-1').get('n')).toBe('150')
  })

  it('a key with a TTL expires on all nodes even if clients write nothing else', async () => {
    const cluster = await AtlasCluster.start()
    const all = cluster.nodes.map(({ id }) => connect(cluster, id))
    await all[0]?.set('short', 'v', 'PX', 200)
    for (const client of all) await poll(async () => (await client.dbsize()) === 0)
    expect(await Promise.all(all.map((client) => client.exists('short')))).toEqual([0, 0, 0])
    expect(await all[2]?.ttl('short')).toBe(-2)
  })

  it('every node serves HTTP, and responds with 503 when the quorum is lost', async () => {
    const cluster = await AtlasCluster.start()
    const [one, two, three] = cluster.nodes.map(({ http }) => `http://127.0.0.1:${http}`)
    const put = await fetch(`${one}/kv/k`, { method: 'PUT', body: '{"value":"v","ttl":"5m"}' })
    expect(put.status).toBe(201)
    const index = put.headers.get('X-Raft-Index')
    const local = await fetch(`${two}/kv/k?consistency=local&min_index=${index}`)
    expect(await local.json()).toMatchObject({ key: 'k', value: 'v', index: Number(index) })
    expect(await (await fetch(`${three}/kv/k`)).json()).toMatchObject({ value: 'v' })
    await cluster.kill('node-1')
    await cluster.kill('node-2')
    const refused = await fetch(`${three}/kv/k`)
    expect(refused.status).toBe(503)
    expect(refused.headers.get('Retry-After')).toBe('1')
    expect(await refused.json()).toMatchObject({ error: { outcome: 'rejected' } })
    await poll(async () => (await fetch(`${three}/readyz`)).status === 503)
    expect((await fetch(`${three}/healthz`)).status).toBe(200)
  })

  it('SIGTERM shuts down each node cleanly with exit code 0', async () => {
    const cluster = await AtlasCluster.start()
    const client = connect(cluster, 'node-1')
    await client.set('a', '1')
    for (const { id } of cluster.nodes) {
      const process = cluster.processes.get(id)
      expect(await cluster.kill(id, 'SIGTERM')).toEqual({ code: 0, signal: null })
      expect(process?.stdout).toContain('Shutdown complete')
      expect(process?.stderr).toBe('')
    }
  })

  it('SIGTERM shuts down a node that has no quorum, and its waiting client gets an error', async () => {
    const cluster = await AtlasCluster.start()
    await cluster.kill('node-1')
    await cluster.kill('node-2')
    const { resp } = cluster.node('node-3')
    const observer = await RespClient.connect(resp)
    const client = await RespClient.connect(resp)
    const answer = client.call('SET', 'a', '1')
    // The only commands that this node has seen are those of the observer and that SET.
    for (let asked = 1, taken = false; !taken; asked++) {
      const stats = String(await observer.call('INFO', 'stats'))
      taken = stats.includes(`total_commands_processed:${asked + 1}\r\n`)
    }
    expect(await cluster.kill('node-3', 'SIGTERM')).toEqual({ code: 0, signal: null })
    expect(String(await answer)).toMatch(
      /^Error: (UNKNOWN .*outcome unknown|CLUSTERDOWN .*not applied|CLUSTERDOWN No raft leader)$/,
    )
  })

  it('with --follower-writes=moved, a follower redirects writes with MOVED and still serves reads', async () => {
    const cluster = await AtlasCluster.start(['--follower-writes=moved'])
    const leader = await cluster.leader()
    const follower = cluster.nodes.find(({ id }) => id !== leader)?.id ?? ''
    const client = connect(cluster, follower)
    const moved = new RegExp(`^MOVED 12182 127\\.0\\.0\\.1:${cluster.node(leader).resp}$`)
    // The follower returns a different error until it has learned the leader's address.
    await poll(async () => {
      const error = await client.set('foo', '1').catch((reason: Error) => reason)
      return error instanceof Error && moved.test(error.message)
    })
    expect(await connect(cluster, leader).set('foo', '1')).toBe('OK')
    expect(await client.get('foo')).toBe('1')
  })

  it('Redis Cluster clients follow MOVED to the new leader', async () => {
    const cluster = await AtlasCluster.start(['--follower-writes=moved', ...STABLE_LEADER_TIMINGS])
    const ports = cluster.nodes.map(({ resp }) => resp)
    const one = new Cluster(ports.map((port) => ({ host: '127.0.0.1', port })))
    const rootNodes = ports.map((port) => ({ url: `redis://127.0.0.1:${port}` }))
    const other = await createCluster({ rootNodes }).connect()
    for (const { id } of cluster.nodes) {
      expect(await one.set('foo', id)).toBe('OK')
      expect(await other.set('bar', id)).toBe('OK')
      await connect(cluster, id).call('RAFT', 'TRANSFER', id)
      expect(await cluster.leader()).toBe(id)
      expect(await Promise.all([one.get('foo'), other.get('bar')])).toEqual([id, id])
    }
    one.disconnect()
    other.destroy()
  })

  it.runIf(has('redisTools'))('redis-cli and redis-benchmark work against every node', async () => {
    const cluster = await AtlasCluster.start()
    for (const { resp } of cluster.nodes) {
      const port = ['-p', String(resp)]
      expect((await run('redis-cli', [...port, 'SET', 'k', 'v'])).output).toBe('OK\n')
      expect((await run('redis-cli', [...port, '-3', 'GET', 'k'])).output).toBe('v\n')
      expect((await run('redis-cli', [...port, 'INFO'])).output).toContain('# Raft')
      const benchmark = ['-t', 'ping,set,get,incr,mset', '-P', '16', '-n', '2000', '-q']
      const { code, output } = await run('redis-benchmark', [...port, ...benchmark])
      expect(output).not.toMatch(/error/i)
      expect(code).toBe(0)
      expect(output.match(/requests per second/g)).toHaveLength(6)
    }
  })
})
