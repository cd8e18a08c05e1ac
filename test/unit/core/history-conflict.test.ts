// Tests a leader whose log contradicts this node's committed entries, which requires a rolled-back disk and a second
// failure (H131).
import { describe, expect, it } from 'vitest'
import type { LogEntry, SnapshotMeta, Term, TermStart } from 'helios-raft/core'
import { HistoryConflict } from '../../../src/core/assert.js'
import { entriesLostTo } from '../../../src/core/history-conflict.js'
import { isHistoryOf, MAX_TERM_HISTORY } from '../../../src/core/term-history.js'
import { configurationOf } from '../../support/core-cluster.js'
import { append, entriesOf, heartbeat, preVote, SoloCore } from '../../support/solo-core.js'

/** Entries whose timestamps are a hundred times their terms, plus `offset`. */
const timed = (first: number, terms: readonly Term[], offset = 0): LogEntry[] =>
  entriesOf(first, ...terms).map((entry) => ({ ...entry, timestamp: 100 * entry.term + offset }))
const start = (first: number, term: Term, offset = 0): TermStart => ({ first, term, timestamp: 100 * term + offset })

/** Returns a follower of `b` in term 3 whose entries have the terms 1, 1, 3, 3, 3. The first four are committed. */
function follower({ isCompacted = false } = {}): SoloCore {
  const node = new SoloCore()
  node.receive('b', append({ term: 3, entries: timed(1, [1, 1, 3, 3, 3]), leaderCommit: 4 }))
  if (isCompacted) node.takeSnapshot()
  expect(node.state.log.baseIndex).toBe(isCompacted ? 4 : 0)
  return node
}

function snapshotOf(lastIncludedIndex: number, termHistory: readonly TermStart[] | undefined): SnapshotMeta {
  const configuration = configurationOf(['a', 'b', 'c'])
  const position = { lastIncludedIndex, lastIncludedTerm: termHistory?.at(-1)?.term ?? 4, lastIncludedTimestamp: 0 }
  return { ...position, configuration, configurationIndex: 0, termHistory }
}

function offer(node: SoloCore, meta: SnapshotMeta): number {
  const content = { digest: new Uint8Array(32), sizeBytes: 1, offset: 0, chunk: new Uint8Array(0), chunkCrc: 0 }
  return node.receive('c', { type: 'installSnapshot', term: 4, addedAt: 0, transfer: 1, meta, ...content }).chunks
    .length
}

describe.each([{ isCompacted: false }, { isCompacted: true }])('AppendEntries, compacted: $isCompacted', (log) => {
  it.each([
    ['a probe names another term at a committed index', { prevLogIndex: 3, prevLogTerm: 1 }],
    ['an entry has another term at a committed index', { prevLogIndex: 1, prevLogTerm: 1, entries: timed(2, [2]) }],
    ['an entry after the committed ones has an earlier term', { prevLogIndex: 9, prevLogTerm: 2 }],
    ['the term of a probe began at another time', { prevLogIndex: 3, prevLogTerm: 3, prevTermTimestamp: 301 }],
    ['a term begins with another timestamp', { prevLogIndex: 2, prevLogTerm: 1, entries: timed(3, [3], 1) }],
  ])('a follower stops with a history conflict if %s', (_, fields) => {
    expect(() => follower(log).receive('c', append({ term: 4, ...fields }))).toThrow(HistoryConflict)
  })

  it('a follower accepts an AppendEntries that repeats its committed entries, and replaces its uncommitted ones', () => {
    const node = follower(log)
    const entries = timed(2, [1, 3, 3, 4])
    node.receive('c', append({ term: 4, prevLogIndex: 1, prevLogTerm: 1, prevTermTimestamp: 100, entries }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success', index: 5 })
    expect(node.state.log.termHistory).toEqual([start(1, 1), start(3, 3), start(5, 4)])
  })
})

describe('a follower without a term history', () => {
  it("a follower without a term history stops if the leader sends an entry at an index that the follower has compacted, with a later term than its snapshot's", () => {
    const node = follower({ isCompacted: true })
    node.state.log.termHistory = []
    node.receive('c', append({ term: 4, prevLogIndex: 2, prevLogTerm: 1 }))
    expect(node.last('appendEntriesResponse')).toMatchObject({ outcome: 'success' })
    const conflicting = append({ term: 4, prevLogIndex: 2, prevLogTerm: 1, entries: timed(3, [4]) })
    expect(() => node.receive('c', conflicting)).toThrow(HistoryConflict)
  })
})

describe('a snapshot that ends after the log', () => {
  it.each([
    ['has another term at its commit index', [start(1, 1), start(3, 3), start(4, 4)]],
    ['has a term that began at another time', [start(1, 1), start(3, 3, 1), start(9, 4)]],
    ['has an earlier term after its commit index, in a short history', [start(6, 2), start(9, 4)]],
  ])('a follower stops with a history conflict at the first chunk of a snapshot that %s', (_, history) => {
    expect(() => offer(follower(), snapshotOf(20, history))).toThrow(HistoryConflict)
  })

  it.each([
    ['none', [start(1, 1), start(3, 3), start(6, 4)]],
    ['uncommitted', [start(1, 1), start(3, 3), start(5, 4)]],
    ['unknown', [start(6, 4)]],
    ['unknown', undefined],
  ])(
    "a follower accepts a snapshot that is consistent with its committed entries, and entriesLostTo() reports the entries that the snapshot discards as '%s'",
    (lost, history) => {
      const node = follower()
      const meta = snapshotOf(20, history)
      expect([entriesLostTo(node.state, meta), offer(node, meta)]).toEqual([lost, 1])
    },
  )

  it("a snapshot that ends exactly at the follower's last entry discards no entry", () => {
    expect(entriesLostTo(follower().state, snapshotOf(5, [start(1, 1), start(3, 3)]))).toBe('none')
  })
})

describe('before the logs are compared', () => {
  function withNewLeader(): SoloCore {
    const node = follower()
    node.receive('c', heartbeat({ term: 4 }))
    return node
  }
  const match = (node: SoloCore) => node.receive('c', append({ term: 4, prevLogIndex: 4, prevLogTerm: 3 }))

  it("a follower retries a read whose read index it committed under an earlier leader, until its log is known to match the new leader's", () => {
    const node = withNewLeader()
    const read = (readIndex: number) =>
      node.receive('c', { type: 'readIndexResponse', term: 4, boot: node.boot, number: node.read(), readIndex })
        .reads[0]
    expect([read(4)?.type, read(5)?.type]).toEqual(['retry', 'ready'])
    match(node)
    expect(read(4)?.type).toBe('ready')
  })

  it('a follower that has lost its leader retries such a read too, because the same term may have been led again', () => {
    const node = withNewLeader()
    match(node)
    node.timeOut()
    node.receive('c', heartbeat({ term: 4, leaderCommit: 4 }))
    const response = { type: 'readIndexResponse', term: 4, boot: node.boot, number: node.read(), readIndex: 4 } as const
    expect(node.receive('c', response).reads[0]?.type).toBe('retry')
  })

  it("a follower counts as up to date for stale reads only once its committed entries are known to match its new leader's log", () => {
    const node = withNewLeader()
    const echo = heartbeat({ term: 4, leaderCommit: 4, echoMs: 0, echoBoot: node.boot })
    node.receive('c', echo)
    expect(node.state.freshAt).toBe(Number.NEGATIVE_INFINITY)
    match(node)
    node.receive('c', echo)
    expect(node.state.freshAt).toBe(0)
  })

  it("a follower ignores a new leader's response that places its forwarded proposal at an index that the follower committed under an earlier leader", () => {
    const node = withNewLeader()
    const response = {
      type: 'proposeResponse',
      term: 4,
      boot: node.boot,
      number: 1,
      refusal: null,
      entryTerm: 4,
    } as const
    expect(node.receive('c', { ...response, firstIndex: 4 }).results).toEqual([])
    expect(node.receive('c', { ...response, firstIndex: 5 }).results).toMatchObject([{ type: 'accepted' }])
  })
})

describe('votes', () => {
  it("a former leader refuses its vote to a candidate whose log ends before the former leader's commit index", () => {
    const node = new SoloCore({ terms: [1, 1, 1], currentTerm: 1 })
    node.becomeLeader()
    node.acknowledge('b', 4)
    node.receive('b', { type: 'requestVoteResponse', term: 9, voteGranted: false })
    const grants = (lastLogIndex: number): boolean => {
      node.receive('c', preVote({ term: 10, lastLogIndex, lastLogTerm: 9 }))
      return node.last('preVoteResponse').voteGranted
    }
    expect([node.state.commitIndex, grants(3), grants(4)]).toEqual([4, false, true])
  })
})

describe('the term history', () => {
  it.each([-1, 0, 1])(
    'the term history keeps at most the latest MAX_TERM_HISTORY terms (log with MAX_TERM_HISTORY + %i terms)',
    (excess) => {
      const terms = Array.from({ length: MAX_TERM_HISTORY + excess }, (_, at) => at + 1)
      const node = new SoloCore()
      node.receive('b', append({ term: terms.length, entries: timed(1, terms) }))
      expect(node.state.log.termHistory).toEqual(terms.slice(-MAX_TERM_HISTORY).map((term) => start(term, term)))
    },
  )

  it('the term history drops a term whose entries are truncated', () => {
    const node = new SoloCore()
    node.receive('b', append({ term: 2, entries: timed(1, [1, 2]) }))
    node.receive('c', append({ term: 3, prevLogIndex: 1, prevLogTerm: 1, entries: timed(2, [1, 3]) }))
    expect(node.state.log.termHistory).toEqual([start(1, 1), start(3, 3)])
  })

  it.each([
    ['is missing', true, undefined],
    ["ascends to the snapshot's last term", true, [start(1, 1), start(5, 3)]],
    ['repeats a term', false, [start(1, 3), start(5, 3)]],
    ['repeats an index', false, [start(5, 1), start(5, 3)]],
    ['ends in another term', false, [start(1, 1), start(5, 2)]],
    ["ends after the snapshot's last index", false, [start(1, 1), start(6, 3)]],
  ])("a snapshot's term history that %s is valid: %s", (_, isValid, history) => {
    expect(isHistoryOf({ ...snapshotOf(5, history), lastIncludedTerm: 3 })).toBe(isValid)
  })
})
