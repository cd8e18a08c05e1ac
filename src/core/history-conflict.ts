// Checks what a leader sends against this node's committed log (H131). Raft takes two things for granted that a
// rolled-back disk can break: that every leader has all committed entries (§5.4), and that a term has one leader, so
// that an index and a term identify an entry (§5.3). If the leader contradicts a committed entry, this node stops
// before it changes or acknowledges anything, because it may hold the last copy of that entry.
import { assertSameHistory } from './assert.js'
import { termAt } from './log-trail.js'
import type { AppendEntries } from './messages.js'
import type { CoreState, CoreView } from './state.js'
import { termInHistory, termStartOf } from './term-history.js'
import type { LogIndex, SnapshotMeta, Term } from './types.js'

/** Checks that neither the `prevLogTerm` nor the entries of an AppendEntries contradict a committed local entry. */
export function checkAppend(state: CoreView, message: AppendEntries): void {
  const { prevLogIndex, prevLogTerm, prevTermTimestamp, entries } = message
  checkLeaderEntry(state, prevLogIndex, prevLogTerm)
  if (prevTermTimestamp !== undefined) checkTermStart(state, { term: prevLogTerm, timestamp: prevTermTimestamp })
  let term = prevLogTerm
  for (const entry of entries) {
    if (entry.index > state.log.lastIndex) return
    checkLeaderEntry(state, entry.index, entry.term)
    if (entry.term !== term) checkTermStart(state, entry)
    term = entry.term
  }
}

/** Checks that a leader's snapshot contradicts no committed entry of this log, and includes the last of them. */
export function checkSnapshot(state: CoreView, meta: SnapshotMeta): void {
  const { lastIncludedIndex, lastIncludedTerm, termHistory = [] } = meta
  checkLeaderEntry(state, lastIncludedIndex, lastIncludedTerm)
  for (const start of termHistory) {
    checkLeaderEntry(state, start.first, start.term)
    checkTermStart(state, start)
  }
  const term = state.commitIndex < lastIncludedIndex ? termInHistory(termHistory, state.commitIndex) : null
  if (term !== null) checkLeaderEntry(state, state.commitIndex, term)
}

/**
 * Returns which local entries would be lost by installing a snapshot that has passed `checkSnapshot`: `none`, only
 * `uncommitted` ones, or `unknown` if the snapshot's term history is missing or too short to tell.
 */
export function entriesLostTo({ log, commitIndex }: CoreView, meta: SnapshotMeta): 'none' | 'uncommitted' | 'unknown' {
  const includes = (index: LogIndex): boolean =>
    index === 0 ||
    (index <= meta.lastIncludedIndex && termInHistory(meta.termHistory ?? [], index) === termAt(log, index))
  if (includes(log.lastIndex)) return 'none'
  return includes(commitIndex) ? 'uncommitted' : 'unknown'
}

/** Checks that the leader's entry at `index`, of `term`, is consistent with this node's committed log. */
export function checkLeaderEntry({ log, commitIndex }: CoreView, index: LogIndex, term: Term): void {
  // Terms never decrease along a log, so the term of the last committed entry bounds the terms of all other entries.
  if (index > commitIndex) {
    const committed = termAt(log, commitIndex) ?? 0
    const violation = "entry %1 is committed in term %2, but the leader's later entry %3 has the earlier term %4"
    assertSameHistory(term >= committed, violation, commitIndex, committed, index, term)
    return
  }
  const own = termAt(log, index) ?? termInHistory(log.termHistory, index)
  const violation =
    "the leader's entry %1 of term %2 conflicts with the committed log; expected: entry %1 is committed and never dropped, and is not of the leader's term %2"
  assertSameHistory(own === null ? term <= log.baseTerm : term === own, violation, index, term)
}

/** Records that the current leader's log matches this one up to `index`. */
export function recordLeaderMatch(state: CoreState, index: LogIndex): void {
  if (index >= state.commitIndex) state.matchedTerm = state.currentTerm
}

/**
 * Returns whether it is safe to assume that `index` means the same entry in the current leader's log and in this
 * node's. That is always safe above commitIndex, because this node commits such an entry only after matching the
 * leader's log.
 */
export function isIndexVerified({ commitIndex, matchedTerm, currentTerm }: CoreView, index: LogIndex): boolean {
  return index > commitIndex || matchedTerm === currentTerm
}

/**
 * Detects two leaders in one term: their entries have equal indexes and terms, but the term's first timestamps differ.
 */
function checkTermStart({ log }: CoreView, { term, timestamp }: { term: Term; timestamp: number }): void {
  const own = termStartOf(log.termHistory, term)?.timestamp ?? timestamp
  const violation = "two leaders in term %1: the term began at log time %2 here, and at %3 in the leader's log"
  assertSameHistory(own === timestamp, violation, term, own, timestamp)
}
