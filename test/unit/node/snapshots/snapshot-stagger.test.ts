// Snapshots in a cluster: the members take them at different points, and keep a leader and a quorum running when a
// snapshot blocks the event loop.
import type { SnapshotPolicy } from 'helios-raft'
import { afterEach, describe, expect, test } from 'vitest'
import { bytes, TestCluster, type TestNode } from '../../../support/test-cluster.js'

const TIMEOUT_MS = 150

interface Taken {
  readonly id: string
  readonly index: number
  readonly at: number
  readonly wasLeader: boolean
}

let cluster: TestCluster
let taken: Taken[]
afterEach(() => cluster.stop())

/** All nodes share one clock, so a snapshot that blocks for `blockMs` pauses them all. */
async function begin(snapshot: SnapshotPolicy, blockMs = 0): Promise<TestCluster> {
  cluster = new TestCluster({ options: { snapshot } })
  taken = []
  for (const [id, node] of cluster.nodes) {
    cluster.machine(id).snapshot = async function* () {
      taken.push({ id, index: node.status().lastApplied, at: cluster.clock.now(), wasLeader: node.isLeader })
      cluster.clock.jump(blockMs)
      yield bytes(0)
    }
  }
  return cluster.start()
}

/** Proposes `count` commands in batches through `node`, and fails if a call does. */
async function write(node: TestNode, count: number, { batch = 10, sizeBytes = 1 } = {}): Promise<void> {
  const commands = Array.from({ length: batch }, () => new Uint8Array(sizeBytes))
  for (let written = 0; written < count; written += batch) await cluster.settled(node.proposeMany(commands))
  await cluster.clock.run(TIMEOUT_MS)
}

const takenBy = (node: { readonly id: string }): Taken[] => taken.filter(({ id }) => id === node.id)

/** Returns the differences between consecutive values. */
const gapsOf = (values: readonly number[]): number[] => values.slice(1).map((value, at) => value - values[at]!)

describe('staggered thresholds', () => {
  test('each member snapshots after half to all of everyEntries, at indexes that stay a third of it apart', async () => {
    const { leader, nodes } = await begin({ everyEntries: 120 })
    await write(leader, 1_200)
    for (const node of nodes.values()) {
      const gaps = gapsOf([0, ...takenBy(node).map(({ index }) => index)])
      expect(Math.min(...gaps)).toBeGreaterThanOrEqual(60)
      expect(Math.max(...gaps)).toBeLessThanOrEqual(120)
    }
    const later = taken.map(({ index }) => index).filter((index) => index > 360)
    expect(new Set(gapsOf(later.toSorted((one, other) => one - other)))).toEqual(new Set([40]))
  })

  test('members that all took a snapshot at one index take their next ones at different indexes', async () => {
    const { leader, nodes } = await begin({ everyEntries: 120 })
    await write(leader, 30)
    await cluster.settled(Promise.all([...nodes.values()].map((node) => node.takeSnapshot())))
    taken = []
    await write(leader, 120)
    expect(new Set(taken.map(({ index }) => index)).size).toBe(3)
  })

  test('each member snapshots within everyBytes, and the members do so at different indexes', async () => {
    const { leader, nodes } = await begin({ everyBytes: 200_000 })
    await write(leader, 600, { sizeBytes: 1_000 })
    for (const node of nodes.values())
      expect(Math.max(...gapsOf([1, ...takenBy(node).map(({ index }) => index)]))).toBeLessThanOrEqual(200)
    expect(taken.length).toBeGreaterThanOrEqual(9)
    expect(new Set(taken.map(({ index }) => index)).size).toBe(taken.length)
  })

  test('with everyMs, the leader takes its first snapshot last, and within 1.25 times the interval', async () => {
    const { leader, clock } = await begin({ everyMs: 2_000 })
    await clock.run(2_500)
    expect(taken).toHaveLength(3)
    expect(taken.at(-1)?.id).toBe(leader.id)
  })

  test.each([
    [99, [99, 99, 99]],
    [100, [50, 75, 100]],
  ])('with everyEntries %i, the first snapshots are at %j', async (everyEntries, indexes) => {
    const { leader } = await begin({ everyEntries })
    await write(leader, 99, { batch: 11 })
    expect(taken.map(({ index }) => index).toSorted((one, other) => one - other)).toEqual(indexes)
    expect(leader.isLeader).toBe(true)
  })
})

describe('snapshots that block the event loop', () => {
  test('a leader whose last snapshot blocked transfers leadership before its next one, and no call fails', async () => {
    const { leader } = await begin({ everyEntries: 50 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    await write(leader, 60)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, false])
  })

  test.each([{ everyMs: 2_000 }, { everyEntries: 1 }])(
    'with %j, leadership comes to rest in an idle cluster whose snapshots block',
    async (policy) => {
      const { leader, nodes, clock } = await begin(policy, 0.8 * TIMEOUT_MS)
      for (const node of nodes.values()) await cluster.settled(node.takeSnapshot())
      await write(leader, 1, { batch: 1 })
      await clock.run(20_000)
      const { currentTerm } = leader.status()
      await clock.run(20_000)
      expect(currentTerm).toBeGreaterThan(1)
      expect(leader.status().currentTerm).toBe(currentTerm)
    },
  )

  test('a leader whose snapshots block takes them as the leader if the others are no quorum without it', async () => {
    const { leader, followers, clock } = await begin({ everyEntries: 50 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    await followers[0]!.stop()
    await clock.run(5_000)
    await write(leader, 60)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, true])
  })

  test('a leader whose snapshots block waits for a follower that has just gone silent', async () => {
    const { leader, followers, network, clock } = await begin({ everyEntries: 50 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    network.isolate(followers[0]!.id)
    await write(leader, 60)
    expect(takenBy(leader)).toHaveLength(1)
    network.heal()
    await clock.run(3 * TIMEOUT_MS)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, false])
  })

  test('a leader whose snapshots block still takes them if every voter declines leadership', async () => {
    const { leader, followers, clock } = await begin({ everyEntries: 500 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    for (const { id } of followers) cluster.machine(id).onApply = () => new Promise(() => undefined)
    await write(leader, 50)
    await clock.run(2 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, true])
  })

  test('a leader that saw a follower pause around its snapshot transfers leadership before its own first one', async () => {
    const { leader, followers, network, clock } = await begin({ everyEntries: 200 })
    await write(leader, 100)
    network.isolate(followers[0]!.id)
    await clock.run(3 * TIMEOUT_MS)
    network.heal()
    await clock.run(TIMEOUT_MS)
    await write(leader, 110)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([false])
  })

  test('with the default policy, voters whose snapshots block start them at least four seconds apart', async () => {
    const { leader, nodes, clock } = await begin({}, 0.8 * TIMEOUT_MS)
    for (const node of nodes.values()) await cluster.settled(node.takeSnapshot())
    await clock.run(10_000)
    taken = []
    await write(leader, 10_000, { batch: 1_000 })
    await clock.run(16_000)
    expect(taken.map(({ wasLeader }) => wasLeader)).toEqual([false, false, false])
    expect(Math.min(...gapsOf(taken.map(({ at }) => at)))).toBeGreaterThanOrEqual(4_000)
  })
})
