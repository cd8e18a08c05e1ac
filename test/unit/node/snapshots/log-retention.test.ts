import { describe, expect, test } from 'vitest'
import {
  ENTRY_COST_BYTES,
  resolveSnapshotPolicy,
  type SnapshotPolicy,
} from '../../../../src/node/options/snapshot-policy.js'
import { MAX_BYTES_KEPT_FOR_PEERS } from '../../../../src/node/rules/disk-rules.js'
import { NODE_RULES } from '../../../../src/node/rules/node-rules.js'
import { KEPT_ON_FULL_DISK, LogRetention } from '../../../../src/node/snapshots/log-retention.js'

const MIB = 1024 * 1024

interface Scenario {
  readonly policy?: SnapshotPolicy
  readonly entryCount: number
  readonly entryBytes: number
  readonly stateBytes?: number
  readonly beginning?: { readonly snapshotIndex: number; readonly logBytes: number }
  readonly diskSpace?: { readonly spareBytes: number; readonly reserveBytes: number }
}

/** Applies the scenario's entries, and takes a snapshot at the end. */
function run(scenario: Scenario) {
  const { policy = {}, entryCount, entryBytes, stateBytes = 0 } = scenario
  const { beginning = { snapshotIndex: 0, logBytes: 0 } } = scenario
  const diskSpace = {
    spareBytes: Number.POSITIVE_INFINITY,
    spareBesideSnapshotBytes: Number.POSITIVE_INFINITY,
    reserveBytes: 0,
    ...scenario.diskSpace,
  }
  const state = { log: { baseIndex: 0, lastIndex: beginning.snapshotIndex } }
  const runtime = { settings: { snapshot: resolveSnapshotPolicy(policy) }, rules: NODE_RULES, state, diskSpace }
  const retention = new LogRetention(runtime, beginning)
  const after = (count: number) => ({ appliedIndex: beginning.snapshotIndex + count, appliedBytes: count * entryBytes })
  for (let count = 1; count <= entryCount; count++) retention.onApplied(after(count), stateBytes)
  const limits = retention.taken(retention.began(after(entryCount), stateBytes), sizesOf(stateBytes))
  return { retention, limits, diskSpace, after }
}

const sizesOf = (stateBytes: number) => ({ stateBytes, neededBytes: stateBytes })

/**
 * Returns how many entries are retained after a snapshot at the end of the scenario: always, and at most for lagging
 * peers.
 */
function kept(scenario: Scenario): { trailing: number; forPeers: number } {
  const { lastIncludedIndex, compactableIndex, expendableIndex } = run(scenario).limits
  return { trailing: lastIncludedIndex - compactableIndex, forPeers: lastIncludedIndex - expendableIndex }
}

describe('LogRetention', () => {
  test.each([
    [10, 4, 4],
    [10, 25, 10],
    [Number.POSITIVE_INFINITY, 25, 25],
  ])(
    'with trailingEntries %d and a log of %d small entries, LogRetention keeps %d entries after a snapshot',
    (trailingEntries, entryCount, trailing) => {
      expect(kept({ policy: { trailingEntries }, entryCount, entryBytes: 1 }).trailing).toBe(trailing)
    },
  )

  test.each([
    [0, 0],
    [99, 9],
    [100, 10],
    [101, 10],
  ])('with trailingBytes set to %d, log compaction keeps %d entries of ten bytes each', (trailingBytes, trailing) => {
    expect(kept({ policy: { trailingBytes }, entryCount: 50, entryBytes: 10 }).trailing).toBe(trailing)
  })

  test.each([{}, { trailingEntries: 10_000 }, { trailingEntries: 1_000 }])(
    'log compaction keeps at most 64 MiB of trailing entries with the snapshot options %o',
    (policy) => {
      expect(kept({ policy, entryCount: 3_000, entryBytes: 2 * MIB }).trailing).toBe(32)
    },
  )

  test('log compaction puts no byte limit on the entries it keeps when trailingEntries exceeds the default, unless trailingBytes is set', () => {
    const scenario = { entryCount: 3_000, entryBytes: 2 * MIB }
    expect(kept({ ...scenario, policy: { trailingEntries: 10_001 } }).trailing).toBe(3_000)
    expect(kept({ ...scenario, policy: { trailingEntries: 10_001, trailingBytes: 8 * MIB } }).trailing).toBe(4)
  })

  test("after a large snapshot, log compaction keeps as many bytes of entries as the snapshot's size, and twice as many for lagging followers", () => {
    const scenario = { entryCount: 1_000, entryBytes: 16 * MIB, stateBytes: 480 * MIB }
    expect(kept(scenario)).toEqual({ trailing: 30, forPeers: 60 })
    expect(kept({ ...scenario, policy: { trailingBytes: 16 * MIB } }).trailing).toBe(1)
  })

  test('log compaction keeps close to, but no more than, MAX_BYTES_KEPT_FOR_PEERS bytes of entries for lagging followers', () => {
    const { forPeers } = kept({ entryCount: 10_000, entryBytes: MAX_BYTES_KEPT_FOR_PEERS / 1_000 })
    expect(forPeers).toBeLessThanOrEqual(1_000)
    expect(forPeers).toBeGreaterThanOrEqual(1_000 - 1_000 / 60)
  })

  test.each([
    [90, 41],
    [91, 1],
  ])(
    'log compaction keeps either all or none of the entries written before startup: if those take %d bytes, the log keeps %d entries',
    (logBytes, trailing) => {
      const scenario = { policy: { trailingBytes: 100 }, entryCount: 1, entryBytes: 10 }
      expect(kept({ ...scenario, beginning: { snapshotIndex: 40, logBytes } }).trailing).toBe(trailing)
    },
  )
})

test("LogRetention keeps all entries that peers need while a full snapshot is written, and afterwards limits the kept entries by the snapshot's size", () => {
  const { retention, after } = run({ entryCount: 0, entryBytes: 4 * MIB })
  retention.bytesForPeers = Number.POSITIVE_INFINITY
  for (let count = 1; count <= 200; count++) retention.onApplied(after(count), 1_000)
  expect(retention.began(after(200), 1_000).expendableIndex).toBe(0)
  retention.bytesForPeers = 200 * MIB
  expect(retention.began(after(200), 1_000).expendableIndex).toBe(100)
})

/** A state of 64 MiB, and 100,000 entries that each cost 1 KiB to replay. */
const LARGE = { entryCount: 100_000, entryBytes: 1024 - ENTRY_COST_BYTES, stateBytes: 64 * MIB }

describe('LogRetention with a large state', () => {
  test.each([
    [{}, 65_536],
    [{ trailingEntries: 10_000 }, 10_000],
    [{ trailingBytes: 1024 * MIB }, 65_536],
    [{ trailingBytes: 0 }, 0],
  ])('with a 64 MiB state, entries that cost 1 KiB and the options %o, the log keeps %d entries', (policy, count) => {
    expect(kept({ ...LARGE, policy }).trailing).toBe(count)
  })

  test('after a restart, the log keeps as much of the earlier entries as the size of the state justifies', () => {
    const beginning = { snapshotIndex: 100_000, logBytes: 100_000 * 1024 }
    expect(kept({ ...LARGE, entryCount: 1_000, beginning }).trailing).toBe(65_536)
  })

  test('when the state shrinks, the log follows without a new snapshot, once an eighth of it can go', () => {
    const { retention, limits } = run(LARGE)
    const keptAt = (stateBytes: number) => retention.tighterLimits(limits, sizesOf(stateBytes))?.compactableIndex
    expect([keptAt(57 * MIB), keptAt(56 * MIB), keptAt(MIB)]).toEqual([undefined, 100_000 - 57_344, 90_000])
  })

  test.each([
    ['a snapshot fits beside the log', 200, 64],
    ['a snapshot fits only if the log shrinks', 80, 15],
    ['a snapshot would not fit without the log either', 60, 28],
    ['the reserve is near', 5, 1],
  ])('if %s (%d MiB are spare without the log), the log keeps %d MiB', (_, usableMib, keptMib) => {
    const diskSpace = { spareBytes: usableMib * MIB - 100_000 * 1024, reserveBytes: 4 * MIB }
    expect(kept({ ...LARGE, diskSpace }).trailing).toBe(keptMib * 1024)
  })

  test('log kept for peers is compacted before it takes the space of the next snapshot, far from the reserve', () => {
    const { retention, limits, diskSpace } = run(LARGE)
    Object.assign(diskSpace, { spareBytes: 1_000 * MIB, spareBesideSnapshotBytes: MIB, reserveBytes: 200 * MIB })
    const expendableIndex = 100_000 - KEPT_ON_FULL_DISK.bytesForPeers / 1024
    expect(retention.tighterLimits(limits, sizesOf(64 * MIB))).toMatchObject({ expendableIndex })
  })

  test('when the disk fills, even log kept for peers or by an option is compacted without a new snapshot', () => {
    const { retention, limits, diskSpace } = run({ ...LARGE, policy: { trailingEntries: Number.POSITIVE_INFINITY } })
    Object.assign(diskSpace, { spareBytes: -100 * MIB, reserveBytes: 200 * MIB })
    expect(retention.tighterLimits(limits, sizesOf(64 * MIB))).toEqual({
      lastIncludedIndex: 100_000,
      compactableIndex: 100_000 - KEPT_ON_FULL_DISK.bytes / 1024,
      expendableIndex: 100_000 - KEPT_ON_FULL_DISK.bytesForPeers / 1024,
    })
  })
})
