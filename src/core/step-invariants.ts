// Invariants that relate the states before and after an event (figure 3). Tests and the simulator check them; a node
// doesn't load them.
import { assert } from './assert.js'
import { termAt } from './log-trail.js'
import type { Progress } from './progress.js'
import type { CoreState, CoreView } from './state.js'
import type { LogIndex, NodeId, Term } from './types.js'

/** The part of a state that `checkStep` compares. A test hook, not a stable API. */
export interface StateSummary {
  readonly currentTerm: Term
  readonly votedFor: NodeId | null
  readonly commitIndex: LogIndex
  readonly lastApplied: LogIndex
  readonly role: CoreState['role']
  readonly lastIndex: LogIndex
  readonly baseIndex: LogIndex
  readonly commitTerm: Term | null
  /** Replication session and matchIndex of each peer. */
  readonly matches: ReadonlyMap<NodeId, Pick<Progress, 'addedAt' | 'session' | 'matchIndex'>>
}

/**
 * Captures the parts of a state that `checkStep` needs. Call it before the core handles an event, which mutates the
 * state in place. A test hook, not a stable API.
 */
export function summarize(state: CoreView): StateSummary {
  const { currentTerm, votedFor, commitIndex, lastApplied, role, log } = state
  const matches = new Map(
    [...state.progress].map(([id, { addedAt, session, matchIndex }]) => [id, { addedAt, session, matchIndex }]),
  )
  const commitTerm = termAt(log, commitIndex)
  const { lastIndex, baseIndex } = log
  return { currentTerm, votedFor, commitIndex, lastApplied, role, lastIndex, baseIndex, commitTerm, matches }
}

/**
 * Checks the invariants that relate the states before and after an event. A test hook, not a stable API.
 * @throws InvariantViolation
 */
export function checkStep(before: StateSummary, state: CoreView): void {
  assert(
    state.currentTerm >= before.currentTerm,
    'currentTerm fell from %1 to %2; expected: currentTerm never falls',
    before.currentTerm,
    state.currentTerm,
  )
  const sameTerm = state.currentTerm === before.currentTerm
  if (sameTerm && before.votedFor !== null) {
    assert(
      state.votedFor === before.votedFor,
      'votedFor changed from %1 to %2; expected: a vote never changes within its term',
      before.votedFor,
      state.votedFor,
    )
  }
  assert(
    state.commitIndex >= before.commitIndex,
    'commitIndex fell from %1 to %2; expected: commitIndex never falls',
    before.commitIndex,
    state.commitIndex,
  )
  assert(
    state.log.baseIndex >= before.baseIndex,
    'baseIndex fell from %1 to %2; expected: the base of the log never falls',
    before.baseIndex,
    state.log.baseIndex,
  )
  const isCompacted = before.commitIndex < state.log.baseIndex
  const commitTerm = isCompacted ? before.commitTerm : termAt(state.log, before.commitIndex)
  assert(
    commitTerm === before.commitTerm,
    'committed entry %1 was dropped or replaced; expected: what is committed stays in the log, or in a snapshot',
    before.commitIndex,
  )
  assert(
    state.lastApplied >= before.lastApplied,
    'lastApplied fell from %1 to %2; expected: lastApplied never falls',
    before.lastApplied,
    state.lastApplied,
  )
  if (sameTerm && before.role === 'leader' && state.role === 'leader') checkLeaderStep(before, state)
  const endsLeadership = before.role === 'leader' && state.role !== 'leader'
  assert(
    !endsLeadership || state.role === 'follower',
    'a leader became %1; expected: a leader steps down to follower',
    state.role,
  )
  assert(
    !(sameTerm && before.role === 'follower' && state.role === 'leader'),
    'a follower became leader within term %1; expected: a follower campaigns before it leads',
    state.currentTerm,
  )
}

/** Checks a step during which the node remained the leader of one term. */
function checkLeaderStep(before: StateSummary, state: CoreView): void {
  assert(
    state.log.lastIndex >= before.lastIndex,
    "the leader's lastIndex fell from %1 to %2; expected: a leader only appends (figure 3)",
    before.lastIndex,
    state.log.lastIndex,
  )
  for (const [id, { session, matchIndex }] of before.matches) {
    const progress = state.progress.get(id)
    // A peer that was removed and added again, or that lost entries, has a new replication session, in which
    // matchIndex starts over.
    if (progress?.session !== session) continue
    assert(
      progress.matchIndex >= matchIndex,
      'matchIndex of %1 fell from %2 to %3; expected: matchIndex of %1 never falls',
      id,
      matchIndex,
      progress.matchIndex,
    )
  }
}
