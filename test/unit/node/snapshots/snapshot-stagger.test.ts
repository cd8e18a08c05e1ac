// Snapshots in a cluster: the members take them at different points, and keep a leader and a quorum running when a
// snapshot blocks the event loop.
import type { SnapshotPolicy } from 'helios-raft'
import { afterEach, describe, expect, test } from 'vitest'
import { resolveSnapshotPolicy } from '../../../../src/node/options/snapshot-policy.js'
import type { NodeRuntime } from '../../../../src/node/runtime/runtime.js'
import { SnapshotSchedule } from '../../../../src/node/snapshots/snapshot-schedule.js'
import { bytes, TestClock, TestCluster, type TestNode } from '../../../support/test-cluster.js'

const TIMEOUT_MS = 150
const STARTS_AT = new TestClock().now()

interface Taken {
  readonly id: string
  readonly index: number
  readonly at: number
  readonly wasLeader: boolean
}

let cluster = new TestCluster()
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
  test("a member's snapshots are 0.5 to 1 times everyEntries apart, and those of different members at least a sixth of everyEntries apart", {
    tags: 'slow',
  }, async () => {
    const { leader, nodes } = await begin({ everyEntries: 120 })
    await write(leader, 1_200)
    for (const node of nodes.values()) {
      const gaps = gapsOf([0, ...takenBy(node).map(({ index }) => index)])
      expect(Math.min(...gaps)).toBeGreaterThanOrEqual(60)
      expect(Math.max(...gaps)).toBeLessThanOrEqual(120)
    }
    const indexes = taken.map(({ index }) => index).toSorted((one, other) => one - other)
    expect(indexes).toHaveLength(30)
    expect(Math.min(...gapsOf(indexes))).toBe(20)
  })

  test('members that all took a snapshot at one index take their next ones at different indexes', async () => {
    const { leader, nodes } = await begin({ everyEntries: 120 })
    await write(leader, 30)
    await cluster.settled(Promise.all([...nodes.values()].map((node) => node.takeSnapshot())))
    taken = []
    await write(leader, 120)
    expect(new Set(taken.map(({ index }) => index)).size).toBe(3)
  })

  test('each member takes a snapshot at least once per everyBytes of log, and no two members do so at the same index', {
    tags: 'slow',
  }, async () => {
    const { leader, nodes } = await begin({ everyBytes: 200_000 })
    await write(leader, 600, { sizeBytes: 1_000 })
    for (const node of nodes.values()) {
      expect(Math.max(...gapsOf([1, ...takenBy(node).map(({ index }) => index)]))).toBeLessThanOrEqual(200)
    }
    expect(taken.length).toBeGreaterThanOrEqual(9)
    expect(new Set(taken.map(({ index }) => index)).size).toBe(taken.length)
  })

  test('if a few large entries fill half of everyBytes and small entries follow, the members still take their snapshots at well separated indexes', {
    tags: 'slow',
  }, async () => {
    const { leader } = await begin({ everyBytes: 200_000 })
    await write(leader, 3, { batch: 1, sizeBytes: 36_000 })
    await write(leader, 470, { sizeBytes: 200 })
    const indexes = taken.map(({ index }) => index).toSorted((one, other) => one - other)
    expect(indexes).toHaveLength(3)
    expect(Math.min(...gapsOf(indexes))).toBeGreaterThanOrEqual(10)
  })

  test('each voter takes its first snapshot after 0.75 to 1.25 times everyMs, and the voters do so a sixth of everyMs apart', {
    tags: 'slow',
  }, async () => {
    const { clock } = await begin({ everyMs: 6_000 })
    await clock.run(7_500)
    const sinceStart = taken.map(({ at }) => at - STARTS_AT)
    expect(Math.min(...sinceStart)).toBeGreaterThanOrEqual(4_500)
    expect(Math.max(...sinceStart)).toBeLessThanOrEqual(7_500)
    expect(gapsOf(sinceStart)).toEqual([1_000, 1_000])
  })

  test('voters with states on disk take snapshots at different indexes, before their records of disk commits (receipts) reach their size limit', () => {
    const limitIndex = 1_000
    const dueAt = ['a', 'b', 'c'].map((id) => {
      const log = { appliedIndex: 0, appliedTimestamp: 0, appliedBytes: 0, appliedWeight: 0 }
      const commits = { receiptsRatio: 0 }
      const runtime = {
        options: { id, seed: 1 },
        settings: { snapshot: resolveSnapshotPolicy({}) },
        state: { now: 0, quorum: { incoming: ['a', 'b', 'c'] } },
        diskSpace: { spareBytes: Number.POSITIVE_INFINITY },
        clock: new TestClock(),
      } as unknown as NodeRuntime
      const latest = { snapshotIndex: 0, snapshotTerm: 0, latestBytes: 0 }
      const schedule = new SnapshotSchedule(runtime, {
        log,
        latest,
        commits,
        transfers: { offer: async () => undefined },
      })
      while (!schedule.isDue(0, false)) {
        log.appliedWeight = ++log.appliedIndex
        commits.receiptsRatio = log.appliedIndex / limitIndex
      }
      return log.appliedIndex
    })
    const sorted = dueAt.toSorted((one, other) => one - other)
    expect(Math.min(...gapsOf(sorted))).toBeGreaterThanOrEqual(limitIndex / 12)
    expect(sorted[0]).toBeGreaterThanOrEqual(limitIndex / 2)
    expect(sorted[2]).toBeLessThanOrEqual(limitIndex)
  })

  test.each([
    [99, [99, 99, 99]],
    [100, [58, 75, 91]],
  ])(
    'with everyEntries %i, three voters take their first snapshots at the indexes %j',
    async (everyEntries, indexes) => {
      const { leader } = await begin({ everyEntries })
      await write(leader, 99, { batch: 11 })
      expect(taken.map(({ index }) => index).toSorted((one, other) => one - other)).toEqual(indexes)
      expect(leader.isLeader).toBe(true)
    },
  )
})

describe('snapshots that block the event loop', () => {
  test('a leader whose last snapshot blocked the event loop transfers leadership before its next snapshot, and no call fails', async () => {
    const { leader } = await begin({ everyEntries: 50 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    await write(leader, 60)
    await cluster.runUntil(() => takenBy(leader).length === 2)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, false])
  })

  test.each([{ everyMs: 2_000 }, { everyEntries: 1 }])(
    'with the snapshot policy %j, leadership stops changing in an idle cluster whose snapshots block the event loop',
    { tags: 'slow' },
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

  test('a leader whose snapshots block the event loop takes a snapshot without transferring leadership if the other voters cannot form a quorum', async () => {
    const { leader, followers, clock } = await begin({ everyEntries: 50 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    await followers[0]!.stop()
    await clock.run(5_000)
    await write(leader, 60)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, true])
  })

  test('a leader whose snapshots block the event loop delays its snapshot until a follower that just became unreachable responds again', {
    tags: 'slow',
  }, async () => {
    const { leader, followers, network, clock } = await begin({ everyEntries: 50 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    network.isolate(followers[0]!.id)
    await write(leader, 60)
    expect(takenBy(leader)).toHaveLength(1)
    network.heal()
    await clock.run(3 * TIMEOUT_MS)
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, false])
  })

  test('with the default policy, voters whose snapshots block the event loop start them at least four seconds apart', {
    tags: 'slow',
  }, async () => {
    const { leader, nodes, clock } = await begin({}, 0.8 * TIMEOUT_MS)
    for (const node of nodes.values()) await cluster.settled(node.takeSnapshot())
    await clock.run(10_000)
    taken = []
    await write(leader, 10_000, { batch: 1_000 })
    await clock.run(16_000)
    expect(taken.map(({ wasLeader }) => wasLeader)).toEqual([false, false, false])
    expect(Math.min(...gapsOf(taken.map(({ at }) => at)))).toBeGreaterThanOrEqual(4_000)
  })

  test('a voter that was suspended for an hour during a snapshot takes its next one within minutes', {
    tags: 'slow',
  }, async () => {
    const { followers, clock } = await begin({})
    const { id } = followers[0]!
    const machine = cluster.machine(id)
    const { snapshot } = machine
    let resume: (() => void) | undefined
    machine.snapshot = async function* () {
      await new Promise<void>((resolve) => (resume = resolve))
      yield bytes(0)
    }
    const suspended = cluster.node(id).takeSnapshot()
    await cluster.runUntil(() => resume !== undefined)
    clock.jump(3_600_000)
    resume?.()
    await cluster.settled(suspended)
    machine.snapshot = snapshot
    await clock.run(10_000)
    await write(cluster.leader, 10_000, { batch: 1_000 })
    await clock.runUntil(() => takenBy({ id }).length > 0, { stepMs: 1_000, withinMs: 120_000 })
    expect(takenBy({ id })).toHaveLength(1)
  })

  test('a leader whose snapshots block the event loop still takes a snapshot if every voter declines leadership', async () => {
    const { leader, followers, clock } = await begin({ everyEntries: 500 }, 0.8 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    for (const { id } of followers) cluster.machine(id).onApply = () => new Promise(() => undefined)
    await write(leader, 50)
    await clock.run(2 * TIMEOUT_MS)
    await cluster.settled(leader.takeSnapshot())
    expect(takenBy(leader).map(({ wasLeader }) => wasLeader)).toEqual([true, true])
  })
})
