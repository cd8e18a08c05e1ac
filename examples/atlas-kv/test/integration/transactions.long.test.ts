// Transactions with real processes: atomic and exactly once, even when the leader crashes.
import { afterEach, describe, expect, it } from 'vitest'
import { AtlasCluster, cleanUp } from './atlas-process.js'
import { connect, disconnect } from './redis-clients.js'

afterEach(async () => {
  disconnect()
  await cleanUp()
})

describe('transactions on a cluster of three processes', () => {
  it('INCR inside MULTI/EXEC is applied exactly once on whichever node receives it, even immediately after the cluster starts', async () => {
    const cluster = await AtlasCluster.start()
    for (const { id } of cluster.nodes) {
      const client = connect(cluster, id)
      for (let i = 0; i < 3; i++) expect(await client.multi().incr('paid').exec()).toHaveLength(1)
    }
    expect(await connect(cluster, 'node-1').get('paid')).toBe('9')
  })

  it('transactions stay atomic and run once when the leader is killed, and WATCH prevents lost updates', async () => {
    const cluster = await AtlasCluster.start()
    const leader = await cluster.leader()
    const survivors = cluster.nodes.filter(({ id }) => id !== leader)
    let acknowledged = 0
    let unknown = 0
    const isDoubtful = (error: unknown): boolean => {
      const { message } = error as Error
      if (!/^(TIMEOUT|UNKNOWN) /.test(message)) expect(message).toMatch(/^CLUSTERDOWN /)
      return !message.startsWith('CLUSTERDOWN')
    }
    const countUp = async (id: string, target: number): Promise<void> => {
      const client = connect(cluster, id)
      while (acknowledged < target) {
        try {
          const replies = await client.multi().incr('a').incr('b').get('a').exec()
          expect(replies?.[2]?.[1]).toBe(String(replies?.[0]?.[1]))
          acknowledged += 1
        } catch (error) {
          if (isDoubtful(error)) unknown += 1
        }
      }
    }
    let swapped = 0
    let doubtful = 0
    /** Reads the value, increments it on the client, and writes it back unless another client changed it first. */
    const compareAndSet = async (id: string, target: number): Promise<void> => {
      const client = connect(cluster, id)
      while (acknowledged < target) {
        try {
          await client.watch('c')
          const next = Number(await client.get('c')) + 1
          if ((await client.multi().set('c', String(next)).exec()) !== null) swapped += 1
        } catch (error) {
          if (isDoubtful(error)) doubtful += 1
        }
      }
    }
    const load = (target: number): Promise<unknown> =>
      Promise.all(survivors.flatMap(({ id }) => [countUp(id, target), compareAndSet(id, target)]))
    await load(100)
    await Promise.all([cluster.kill(leader), load(200)])
    expect(await cluster.leader()).not.toBe(leader)
    const [a, b, c] = (await connect(cluster, survivors[0]?.id ?? '').mget('a', 'b', 'c')).map(Number)
    expect(a).toBe(b)
    expect(a).toBeGreaterThanOrEqual(acknowledged)
    expect(a).toBeLessThanOrEqual(acknowledged + unknown)
    expect(c).toBeGreaterThanOrEqual(swapped)
    expect(c).toBeLessThanOrEqual(swapped + doubtful)
    expect(swapped).toBeGreaterThan(0)
  })
})
