// Crash recovery with three real processes, real clients and real disks. The long tests in this folder cover more of
// the typical usage.
import { afterEach, describe, expect, it } from 'vitest'
import { RespClient } from '../../src/resp/resp-client.js'
import { AtlasCluster, cleanUp, poll } from './atlas-process.js'
import { connect, disconnect } from './redis-clients.js'

afterEach(async () => {
  disconnect()
  await cleanUp()
})

describe('a cluster of three processes', () => {
  it('every acknowledged write survives killing all three nodes at the same time', async () => {
    const cluster = await AtlasCluster.start()
    const acknowledged = new Map<string, string>()
    const writers = cluster.nodes.map(async ({ id }, n) => {
      const client = await RespClient.connect(cluster.node(id).resp)
      for (let i = 0; ; i++) {
        // A lost connection stops this writer; the outcome of its last write is unknown.
        const reply = await client.call('SET', `key-${n}-${i}`, `value-${i}`).catch(() => null)
        if (reply !== 'OK') return
        acknowledged.set(`key-${n}-${i}`, `value-${i}`)
      }
    })
    const idempotent = { method: 'PUT', body: '{"value":"1"}', headers: { 'Idempotency-Key': 'order-7' } }
    const put = (id: string): Promise<Response> =>
      fetch(`http://127.0.0.1:${cluster.node(id).http}/kv/once`, idempotent)
    const first = await (await put('node-1')).json()
    await poll(async () => acknowledged.size >= 300)
    const exits = await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)))
    expect(exits.map(({ signal }) => signal)).toEqual(['SIGKILL', 'SIGKILL', 'SIGKILL'])
    await Promise.all(writers)
    cluster.startAll()
    await cluster.ready()
    const client = connect(cluster, 'node-2')
    await client.set('once', '2')
    const again = await put('node-3')
    expect([again.status, await again.json()]).toEqual([201, first])
    expect(await client.get('once')).toBe('2')
    const keys = [...acknowledged.keys()]
    for (let at = 0; at < keys.length; at += 500) {
      const part = keys.slice(at, at + 500)
      expect(await client.mget(part)).toEqual(part.map((key) => acknowledged.get(key)))
    }
  })

  // Parity: M LeaderFailure; M RestoreCrashedNode
  it('after the leader is killed, no acknowledged INCR is lost or duplicated, and the node catches up on restart', async () => {
    const cluster = await AtlasCluster.start()
    const leader = await cluster.leader()
    const survivor = cluster.nodes.find(({ id }) => id !== leader)?.id ?? ''
    const client = connect(cluster, survivor)
    let acknowledged = 0
    let unknown = 0
    const count = async (target: number): Promise<void> => {
      while (acknowledged < target) {
        try {
          await client.incr('n')
          acknowledged += 1
        } catch (error) {
          if (/^(TIMEOUT|UNKNOWN) /.test((error as Error).message)) unknown += 1
          else expect((error as Error).message).toMatch(/^CLUSTERDOWN /)
        }
      }
    }
    await count(100)
    await Promise.all([cluster.kill(leader), count(200)])
    expect(await cluster.leader()).not.toBe(leader)
    const total = Number(await client.get('n'))
    expect(total).toBeGreaterThanOrEqual(acknowledged)
    expect(total).toBeLessThanOrEqual(acknowledged + unknown)
    cluster.startNode(leader)
    await cluster.ready()
    expect(await connect(cluster, leader).get('n')).toBe(String(total))
  })
})
