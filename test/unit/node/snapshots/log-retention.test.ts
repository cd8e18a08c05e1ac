import { describe, expect, test } from 'vitest'
import { resolveSnapshotPolicy, type SnapshotPolicy } from '../../../../src/node/options/snapshot-policy.js'
import { NODE_RULES } from '../../../../src/node/rules/node-rules.js'
import { LogRetention, MAX_BYTES_KEPT_FOR_PEERS } from '../../../../src/node/snapshots/log-retention.js'

const MIB = 1024 * 1024

interface Scenario {
  readonly policy?: SnapshotPolicy
  readonly entryCount: number
  readonly entryBytes: number
  readonly snapshotBytes?: number
  readonly beginning?: { readonly snapshotIndex: number; readonly logBytes: number }
}

/**
 * Returns how many entries are retained after a snapshot at the end of the scenario: always, and at most for lagging
 * peers.
 */
function kept(scenario: Scenario): { trailing: number; forPeers: number } {
  const {
    policy = {},
    entryCount,
    entryBytes,
    snapshotBytes = 0,
    beginning = { snapshotIndex: 0, logBytes: 0 },
  } = scenario
  const runtime = { settings: { snapshot: resolveSnapshotPolicy(policy) }, rules: NODE_RULES }
  const retention = new LogRetention(runtime, beginning)
  const after = (count: number) => ({ appliedIndex: beginning.snapshotIndex + count, appliedBytes: count * entryBytes })
  for (let count = 1; count <= entryCount; count++) retention.onApplied(after(count), snapshotBytes)
  const { lastIncludedIndex, compactableIndex, expendableIndex } = retention.compactionLimits(
    after(entryCount),
    snapshotBytes,
  )
  return { trailing: lastIncludedIndex - compactableIndex, forPeers: lastIncludedIndex - (expendableIndex ?? 0) }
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
    const scenario = { entryCount: 1_000, entryBytes: 16 * MIB, snapshotBytes: 480 * MIB }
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
  const MIB = 1024 * 1024
  const runtime = { settings: { snapshot: resolveSnapshotPolicy({}) }, rules: NODE_RULES }
  const retention = new LogRetention(runtime, { snapshotIndex: 0, logBytes: 0 })
  const after = (count: number) => ({ appliedIndex: count, appliedBytes: count * 4 * MIB })
  retention.bytesForPeers = Number.POSITIVE_INFINITY
  for (let count = 1; count <= 200; count++) retention.onApplied(after(count), 1_000)
  expect(retention.compactionLimits(after(200), 1_000).expendableIndex).toBe(0)
  retention.bytesForPeers = 200 * MIB
  expect(retention.compactionLimits(after(200), 1_000).expendableIndex).toBe(100)
})
