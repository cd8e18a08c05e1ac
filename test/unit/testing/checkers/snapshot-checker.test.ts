// SnapshotChecker: a snapshot's index, its metadata, identical content for the same index, and what a log may compact.
import { describe, expect, it } from 'vitest'
import type { CoreState, SnapshotMeta } from '../../../../src/core/index.js'
import type { Invariants } from '../../../../src/testing/checkers/invariants.js'
import { commitAll, configuration } from '../configurations.js'
import { entry, CheckedDisks, logOf } from '../checked-disks.js'

/** Returns a checker that has seen a configuration, a no-op and a configuration change committed. */
function checkerWithConfigurations(): Invariants {
  const { invariants } = new CheckedDisks('a')
  commitAll(invariants, ['a', null, 'a b'])
  return invariants
}

/** Returns a checker that has seen three commands committed in term 1. */
function ofCommands(): Invariants {
  const { invariants } = new CheckedDisks('a')
  const at = { currentTerm: 1, nowMs: 0 }
  for (const one of logOf(entry(1, 1), entry(2, 1), entry(3, 1))) invariants.committed.committed(one, at)
  return invariants
}

const META: SnapshotMeta = {
  lastIncludedIndex: 2,
  lastIncludedTerm: 1,
  lastIncludedTimestamp: 20,
  configurationIndex: 1,
  configuration: configuration('a'),
}

const store = (invariants: Invariants, meta: Partial<SnapshotMeta> = {}, content = 1, id = 'a') =>
  invariants.snapshots.stored(id, {
    meta: { ...META, ...meta },
    sizeBytes: 1,
    digest: new Uint8Array(32).fill(content),
    read: () => {
      throw new Error('the judge reads no content')
    },
  })

const ask = (invariants: Invariants, lastApplied: number, index: number, term = 1) =>
  invariants.snapshots.checkRequest('a', lastApplied, { index, term, signal: new AbortController().signal })

describe('snapshot requests', () => {
  it('SnapshotChecker allows taking a snapshot at lastApplied, or at a later index if no entry in between is a command', () => {
    const commands = ofCommands()
    ask(commands, 2, 2)
    const others = checkerWithConfigurations()
    ask(others, 0, 3)
    expect([commands.violation, others.violation]).toEqual([null, null])
  })

  it.each([
    ['below lastApplied', 3, 2, 1, /a snapshot of 2 was asked of a state that holds 3/],
    ['that covers an unapplied command', 1, 2, 1, /a snapshot of 2 was asked before 2 was applied/],
    ['with the wrong term', 2, 2, 2, /a snapshot of 2 in term 2 was asked, which is not committed/],
    ['for an uncommitted index', 3, 4, 1, /a snapshot of 4 in term 1 was asked, which is not committed/],
  ])('SnapshotChecker flags a snapshot request %s', (_, lastApplied, index, term, problem) => {
    const invariants = ofCommands()
    ask(invariants, lastApplied, index, term)
    expect(invariants.violatedCheck).toBe('snapshot-place')
    expect(invariants.violation).toMatch(problem)
  })
})

describe('durable snapshots', () => {
  it('SnapshotChecker accepts snapshots that match the log and have the same content on every node', () => {
    const invariants = checkerWithConfigurations()
    for (const id of ['a', 'b']) store(invariants, {}, 1, id)
    for (const id of ['a', 'c']) invariants.snapshots.checkStateDigest(id, 2, new Uint8Array(32).fill(1))
    store(invariants, {
      lastIncludedIndex: 3,
      lastIncludedTimestamp: 30,
      configurationIndex: 3,
      configuration: configuration('a b'),
    })
    expect(invariants.violation).toBeNull()
  })

  it.each<[string, Partial<SnapshotMeta>, RegExp]>([
    ['covers an uncommitted index', { lastIncludedIndex: 4 }, /its snapshot of 4 is not committed/],
    ['has the wrong term', { lastIncludedTerm: 2 }, /says term 2, the log 1/],
    ['has the wrong log time', { lastIncludedTimestamp: 21 }, /says log time 21, the log 20/],
    ['has a later configuration', { configurationIndex: 3 }, /has the configuration of 3, in force was that of 1/],
    ['has the wrong members', { configuration: configuration('a b') }, /another configuration than the entry at 1/],
  ])('SnapshotChecker flags a stored snapshot that %s', (_, meta, problem) => {
    const invariants = checkerWithConfigurations()
    store(invariants, meta)
    expect(invariants.violatedCheck).toBe('snapshot-place')
    expect(invariants.violation).toMatch(problem)
  })

  it('SnapshotChecker flags two nodes whose snapshots or state digests differ at the same log index', () => {
    const twice = checkerWithConfigurations()
    store(twice)
    store(twice, {}, 2, 'b')
    const restored = checkerWithConfigurations()
    restored.snapshots.checkStateDigest('a', 2, new Uint8Array(32).fill(1))
    restored.snapshots.checkStateDigest('b', 2, new Uint8Array(32).fill(2))
    for (const invariants of [twice, restored]) {
      expect(invariants.violatedCheck).toBe('same-states')
      expect(invariants.violation).toMatch(/^b: the snapshot of 2 has other content than that of a/)
    }
  })
})

describe('log compaction', () => {
  const forget = (index: number, snapshotIndex: number, trailingEntries: number) => {
    const { invariants } = new CheckedDisks('a')
    invariants.snapshots.checkCompaction('a', index, { snapshotIndex, trailingEntries })
    return { check: invariants.violatedCheck, problem: invariants.violation }
  }

  it('SnapshotChecker allows compacting the log up to the durable snapshot minus the configured number of trailing entries', () => {
    expect(forget(7, 10, 3).check).toBeNull()
    expect(forget(10, 10, 0).check).toBeNull()
    expect(forget(0, 2, 5).check).toBeNull()
  })

  it('SnapshotChecker flags a compaction that keeps fewer entries before the snapshot index than trailingEntries requires', () => {
    expect(forget(8, 10, 3)).toMatchObject({ check: 'kept-for-others', problem: expect.stringMatching(/3 entries/) })
  })

  it.each([
    ['follower', 1, null],
    ['follower', 0, 'log-is-bounded'],
    ['leader', 0, null],
  ])(
    "when only two entries' worth of bytes may be kept after a snapshot, SnapshotChecker on a %s compacted to index %d reports %s (H86)",
    (role, baseIndex, check) => {
      const invariants = ofCommands()
      const state = { role, installing: null, snapshotIndex: 3, compactableIndex: 1, log: { baseIndex } }
      invariants.snapshots.checkTrailingBytes('a', state as CoreState, 2 * entry(1, 1).data.length)
      expect(invariants.violatedCheck).toBe(check)
    },
  )

  it('SnapshotChecker flags a node that compacts log entries not covered by its durable snapshot (H53)', () => {
    const problem = expect.stringMatching(/forgets up to 11, and the durable snapshot ends at 10/)
    expect(forget(11, 10, 0)).toMatchObject({ check: 'snapshot-is-durable', problem })
    expect(forget(1, 0, 0)).toMatchObject({ problem: expect.stringMatching(/no snapshot is durable/) })
  })
})

describe('index order in the core state', () => {
  const observe = (places: readonly number[], durable: number) => {
    const [baseIndex, snapshotIndex, lastApplied, commitIndex, lastIndex] = places
    const state = { log: { baseIndex, lastIndex }, snapshotIndex, lastApplied, commitIndex } as unknown as CoreState
    const { invariants } = new CheckedDisks('a')
    invariants.snapshots.observe('a', state, durable)
    return invariants.violatedCheck
  }

  it('SnapshotChecker accepts baseIndex <= snapshotIndex <= lastApplied <= commitIndex <= lastIndex', () => {
    expect(observe([1, 2, 3, 4, 5], 2)).toBeNull()
    expect(observe([3, 3, 3, 3, 3], 4)).toBeNull()
  })

  it.each([[[3, 2, 3, 4, 5]], [[1, 4, 3, 4, 5]], [[1, 2, 5, 4, 5]], [[1, 2, 3, 6, 5]]])(
    'SnapshotChecker flags the indexes %j, which violate baseIndex <= snapshotIndex <= lastApplied <= commitIndex <= lastIndex',
    (places) => {
      expect(observe(places, 9)).toBe('snapshot-place')
    },
  )

  it('SnapshotChecker flags a snapshotIndex beyond the durable snapshot (H53)', () => {
    expect(observe([1, 2, 3, 4, 5], 1)).toBe('snapshot-is-durable')
  })
})
