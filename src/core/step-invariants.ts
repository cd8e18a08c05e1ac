// Invariants that relate the states before and after an event (figure 3). Tests and the simulator check them; a node
// doesn't load them.
import { assert } from './assert.js'
import { termAt } from './log-trail.js'
import type { Progress } from './progress.js'
import type { CoreState, CoreView } from './state.js'
import type { LogIndex, NodeId, Term } from './types.js'

/** The part of a state that `checkStep` compares. */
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
 * state in place.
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

/** Checks the invariants that relate the states before and after an event. @throws InvariantViolation */
export function checkStep(before: StateSummary, state: CoreView): void {
  assert(state.currentTerm >= before.currentTerm, 'currentTerm never falls')
  const sameTerm = state.currentTerm === before.currentTerm
  if (sameTerm && before.votedFor !== null) {
    assert(state.votedFor === before.votedFor, 'a vote never changes within its term')
  }
  assert(state.commitIndex >= before.commitIndex, 'commitIndex never falls')
  assert(state.log.baseIndex >= before.baseIndex, 'the base of the log never falls')
  const isCompacted = before.commitIndex < state.log.baseIndex
  const commitTerm = isCompacted ? before.commitTerm : termAt(state.log, before.commitIndex)
  assert(commitTerm === before.commitTerm, 'what is committed stays in the log, or in a snapshot')
  assert(state.lastApplied >= before.lastApplied, 'lastApplied never falls')
  if (sameTerm && before.role === 'leader' && state.role === 'leader') {
    assert(state.log.lastIndex >= before.lastIndex, 'a leader only appends (figure 3)')
    for (const [id, { session, matchIndex }] of before.matches) {
      const progress = state.progress.get(id)
      // A peer that was removed and added again, or that lost entries, has a new replication session, in which
      // matchIndex starts over.
      if (progress?.session !== session) continue
      assert(progress.matchIndex >= matchIndex, 'matchIndex of % never falls', id)
    }
  }
  const endsLeadership = before.role === 'leader' && state.role !== 'leader'
  assert(!endsLeadership || state.role === 'follower', 'a leader steps down to follower')
  assert(!(sameTerm && before.role === 'follower' && state.role === 'leader'), 'a follower campaigns before it leads')
}
