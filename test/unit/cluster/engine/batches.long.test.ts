// Tests that a process's concurrent calls are batched into shared log entries from state version 4.
import { afterEach, describe, expect, it } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

let cluster: EngineCluster
afterEach(() => cluster.stop())

async function startFollower(maxVersion?: number): Promise<Process> {
  cluster = new EngineCluster()
  cluster.maxVersion = maxVersion
  await cluster.startAll()
  await cluster.run(2_000)
  return cluster.followers[0]!
}

/** Runs the calls, and returns how many log entries they appended. */
async function entriesOf({ node }: Process, calls: () => Promise<unknown>[]): Promise<number> {
  const before = node.status().lastIndex
  await cluster.settled(Promise.all(calls()))
  return node.status().lastIndex - before
}

const sets = ({ cluster: own }: Process, count: number) =>
  Array.from({ length: count }, (_, at) => own.map('m').set(`${at}`, at))

describe('concurrent calls of a process', () => {
  it('concurrent map and queue calls of one process share a log entry, and each gets its own result or error', async () => {
    const process = await startFollower()
    const map = process.cluster.map('m')
    const queue = process.cluster.queue('q')
    await cluster.settled(queue.add(0))
    await cluster.runUntil(() => process.state.versionInForce >= 4)
    const calls = [
      map.set('a', 1),
      map.set('a', 2, { ifVersion: 0 }),
      queue.add(1, { id: 'x' }),
      queue.add(2, { id: 'x' }),
      map.set('b', new Uint8Array(2 ** 21)).catch(({ code }) => code),
      map.delete('a'),
    ]
    expect(await entriesOf(process, () => calls)).toBe(1)
    expect(await Promise.all(calls)).toMatchObject([1, null, { added: true }, { added: false }, 'RAFT_TOO_LARGE', true])
    await cluster.run(100)
    expect(new Set([...cluster.processes.values()].map(({ state }) => state.digest())).size).toBe(1)
  })

  it('concurrent writes are not batched into one log entry while maxVersion blocks the state version that adds batching', async () => {
    const process = await startFollower(3)
    expect(await entriesOf(process, () => sets(process, 50))).toBe(50)
  })
})
