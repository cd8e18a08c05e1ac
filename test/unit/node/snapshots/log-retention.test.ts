import { describe, expect, test } from 'vitest'
import { resolveSnapshotPolicy, type SnapshotPolicy } from '../../../../src/node/options/snapshot-policy.js'
import { NODE_RULES } from '../../../../src/node/rules/node-rules.js'
import { LogRetention, MAX_BYTES_KEPT_FOR_PEERS } from '../../../../src/node/snapshots/log-retention.js'

const MIB = 1024 * 1024

interface Life {
  readonly policy?: SnapshotPolicy
  readonly entryCount: number
  readonly entryBytes: number
  readonly snapshotBytes?: number
  readonly beginning?: { readonly snapshotIndex: number; readonly logBytes: number }
}

/** How many entries stay after a snapshot at the end of that life: in any case, and at most for peers. */
function kept(life: Life): { trailing: number; forPeers: number } {
  const { policy = {}, entryCount, entryBytes, snapshotBytes = 0, beginning = { snapshotIndex: 0, logBytes: 0 } } = life
  const runtime = { settings: { snapshot: resolveSnapshotPolicy(policy) }, rules: NODE_RULES }
  const retention = new LogRetention(runtime, beginning)
  const after = (count: number) => ({ appliedIndex: beginning.snapshotIndex + count, appliedBytes: count * entryBytes })
  for (let count = 1; count <= entryCount; count++) retention.onApplied(after(count), snapshotBytes)
  const { lastIncludedIndex, compactableIndex, expendableIndex } = retention.forgettable(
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
  ])('with trailingEntries %d keeps of %d small entries %d', (trailingEntries, entryCount, trailing) => {
    expect(kept({ policy: { trailingEntries }, entryCount, entryBytes: 1 }).trailing).toBe(trailing)
  })

  test.each([
    [0, 0],
    [99, 9],
    [100, 10],
    [101, 10],
  ])('with trailingBytes %d keeps %d entries of ten bytes', (trailingBytes, trailing) => {
    expect(kept({ policy: { trailingBytes }, entryCount: 50, entryBytes: 10 }).trailing).toBe(trailing)
  })

  test.each([{}, { trailingEntries: 10_000 }, { trailingEntries: 1_000 }])('keeps at most 64 MiB with %o', (policy) => {
    expect(kept({ policy, entryCount: 3_000, entryBytes: 2 * MIB }).trailing).toBe(32)
  })

  test('keeps all entries of a policy that asks for more than the default, unless it names a limit', () => {
    const life = { entryCount: 3_000, entryBytes: 2 * MIB }
    expect(kept({ ...life, policy: { trailingEntries: 10_001 } }).trailing).toBe(3_000)
    expect(kept({ ...life, policy: { trailingEntries: 10_001, trailingBytes: 8 * MIB } }).trailing).toBe(4)
  })

  test('keeps as much as a large snapshot has, and twice that for peers', () => {
    const life = { entryCount: 1_000, entryBytes: 16 * MIB, snapshotBytes: 480 * MIB }
    expect(kept(life)).toEqual({ trailing: 30, forPeers: 60 })
    expect(kept({ ...life, policy: { trailingBytes: 16 * MIB } }).trailing).toBe(1)
  })

  test('keeps little less than the limit of entries that are much smaller', () => {
    const { forPeers } = kept({ entryCount: 10_000, entryBytes: MAX_BYTES_KEPT_FOR_PEERS / 1_000 })
    expect(forPeers).toBeLessThanOrEqual(1_000)
    expect(forPeers).toBeGreaterThanOrEqual(1_000 - 1_000 / 60)
  })

  test.each([
    [90, 41],
    [91, 1],
  ])('counts what lies before the start as the whole log of %d bytes, and keeps %d', (logBytes, trailing) => {
    const life = { policy: { trailingBytes: 100 }, entryCount: 1, entryBytes: 10 }
    expect(kept({ ...life, beginning: { snapshotIndex: 40, logBytes } }).trailing).toBe(trailing)
  })
})
