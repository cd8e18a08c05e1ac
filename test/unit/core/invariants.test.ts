// The checks that run in production after each event, and those that tests add between events. Each must detect its own
// violation and name it, because that message is all an operator has when a node stops.
import { checkState, checkStep, type CoreState, summarize } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { diskOf } from '../../support/core-cluster.js'
import { SoloCore } from '../../support/solo-core.js'

/** Returns the state of a leader of term 2 with two old entries and its no-op, all committed and applied. */
function leaderState(): CoreState {
  const node = new SoloCore({ disk: diskOf([1, 1]) })
  node.becomeLeader()
  node.acknowledge('b', 3)
  return node.state
}

/** Returns the state of a follower with the same log. */
const followerState = (): CoreState => new SoloCore({ disk: diskOf([1, 1, 2], 2, 'b') }).state

const noTransfer = { transfer: 0, addedAt: 0, term: 2, from: 'b' }
const configuration = { members: [], votersOutgoing: [] }
const meta = {
  lastIncludedIndex: 9,
  lastIncludedTerm: 2,
  lastIncludedTimestamp: 0,
  configurationIndex: 0,
  configuration,
}

describe('checkState', () => {
  it.each<[string, (state: CoreState) => Partial<CoreState>]>([
    ['persistedIndex 4 is in the log up to 3', () => ({ persistedIndex: 4 })],
    ['commitIndex 4 is in the log up to 3', () => ({ commitIndex: 4 })],
    ['lastApplied 3 is committed (2)', () => ({ commitIndex: 2 })],
    ['lastApplied 3 is durable (2)', () => ({ persistedIndex: 2 })],
    [
      'what was compacted up to 1 is in a snapshot',
      ({ log }) => ({ log: { ...log, baseIndex: 1, baseTerm: 1 }, snapshotIndex: 0 }),
    ],
    ['the snapshot of 4 holds what is applied', () => ({ snapshotIndex: 4 })],
    ['no entry is of a later term than currentTerm', () => ({ currentTerm: 1 })],
    ['no later term than currentTerm is durable', () => ({ persistedHardState: { currentTerm: 3, votedFor: null } })],
    ['the durable lease promise is at most the longest one ever made', () => ({ persistedLeasePromiseMs: 1 })],
    ['only a follower installs a snapshot', () => ({ installing: { source: noTransfer, meta } })],
    ['a leader knows who leads', () => ({ leaderId: null })],
    ['a leader leads a durable term', () => ({ persistedHardState: { currentTerm: 1, votedFor: null } })],
    ["a leader's term begins with its own entry", () => ({ termFirstIndex: 2 })],
    ['only a leader keeps progress', () => ({ role: 'follower' })],
    [
      'only a leader hands over',
      () => ({
        role: 'follower',
        progress: new Map(),
        transfer: { id: 1, to: 'b', kind: 'order', startedAt: 0, timeoutNowAt: null },
      }),
    ],
  ])('the invariant checker for Raft state detects a violation of "%s"', (message, broken) => {
    const state = leaderState()
    expect(() => checkState(state)).not.toThrow()
    expect(() => checkState({ ...state, ...broken(state) })).toThrow(message)
  })

  it('the invariant checker for Raft state accepts the state of a follower that is installing a snapshot', () => {
    expect(() => checkState({ ...followerState(), installing: { source: noTransfer, meta } })).not.toThrow()
  })
})

describe('checkStep', () => {
  it.each<[string, (state: CoreState) => Partial<CoreState>]>([
    ['currentTerm never falls', () => ({ currentTerm: 1 })],
    ['a vote never changes within its term', () => ({ votedFor: 'c' })],
    ['a vote never changes within its term', () => ({ votedFor: null })],
    ['commitIndex never falls', () => ({ commitIndex: 2 })],
    ['what is committed stays in the log, or in a snapshot', ({ log }) => ({ log: { ...log, lastIndex: 2 } })],
    ['lastApplied never falls', () => ({ lastApplied: 2 })],
    ['matchIndex of b never falls', ({ progress }) => ({ progress: lowered(progress) })],
    ['a leader steps down to follower', () => ({ role: 'candidate' })],
    ['a leader steps down to follower', () => ({ role: 'preCandidate' })],
  ])('the invariant checker for Raft state transitions detects a violation of "%s"', (message, after) => {
    const state = leaderState()
    const before = summarize(state)
    expect(() => checkStep(before, state)).not.toThrow()
    expect(() => checkStep(before, { ...state, ...after(state) })).toThrow(message)
  })

  it("the invariant checker for Raft state transitions throws if the log's compaction point moves backwards", () => {
    const state = leaderState()
    const before = { ...summarize(state), baseIndex: 1 }
    expect(() => checkStep(before, state)).toThrow('the base of the log never falls')
  })

  it('the invariant checker for Raft state transitions throws if a leader truncates its log, but not if a follower does (Raft paper, figure 3)', () => {
    const node = new SoloCore()
    node.becomeLeader()
    node.propose('never committed')
    const before = summarize(node.state)
    const { log } = node.state
    expect(() => checkStep(before, { ...node.state, log: { ...log, lastIndex: 1 } })).toThrow('a leader only appends')
    const follower = { ...node.state, role: 'follower', log: { ...log, lastIndex: 1 } } as const
    expect(() => checkStep(before, follower)).not.toThrow()
  })

  it('the invariant checker for Raft state transitions throws if a follower becomes leader without an election', () => {
    const state = leaderState()
    const before = { ...summarize(state), role: 'follower' } as const
    expect(() => checkStep(before, state)).toThrow('a follower campaigns before it leads')
    expect(() => checkStep({ ...before, currentTerm: 1 }, state)).not.toThrow()
  })

  it('the invariant checker for Raft state transitions allows a new vote in a new term, log compaction, and a matchIndex reset when replication restarts', () => {
    const state = leaderState()
    const before = summarize(state)
    expect(() => checkStep({ ...before, currentTerm: 1, votedFor: 'b' }, state)).not.toThrow()
    const log = { ...state.log, baseIndex: 3, baseTerm: 2, runs: [] }
    expect(() => checkStep({ ...before, commitIndex: 2, commitTerm: 1 }, { ...state, log })).not.toThrow()
    expect(() => checkStep(before, { ...state, progress: lowered(state.progress, 7) })).not.toThrow()
    expect(() => checkStep(before, { ...state, progress: new Map() })).not.toThrow()
  })
})

/** Returns the progress with every matchIndex reset to 0, in a new replication session if `session` is given. */
function lowered(progress: CoreState['progress'], session?: number): CoreState['progress'] {
  return new Map([...progress].map(([id, one]) => [id, { ...one, matchIndex: 0, session: session ?? one.session }]))
}
