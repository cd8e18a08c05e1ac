// Invariants that must hold between events (figure 3 and the comments on CoreState). `checkState` takes constant time
// and runs in production.
import { assert } from './assert.js'
import { lastTerm, termAt } from './log-trail.js'
import type { CoreView } from './state.js'

/**
 * Checks the invariants of a single core state in constant time. Nodes also run this check in production.
 * @throws InvariantViolation naming the first rule that is broken
 */
export function checkState(state: CoreView): void {
  const { log, commitIndex, lastApplied, persistedIndex, currentTerm } = state
  assert(persistedIndex <= log.lastIndex, 'persistedIndex % is in the log up to %', persistedIndex, log.lastIndex)
  assert(commitIndex <= log.lastIndex, 'commitIndex % is in the log up to %', commitIndex, log.lastIndex)
  assert(lastApplied <= commitIndex, 'lastApplied % is committed (%)', lastApplied, commitIndex)
  assert(lastApplied <= persistedIndex, 'lastApplied % is durable (%)', lastApplied, persistedIndex)
  assert(log.baseIndex <= state.snapshotIndex, 'what was compacted up to % is in a snapshot', log.baseIndex)
  assert(state.snapshotIndex <= lastApplied, 'the snapshot of % holds what is applied', state.snapshotIndex)
  assert(lastTerm(log) <= currentTerm, 'no entry is of a later term than currentTerm')
  assert(state.persistedHardState.currentTerm <= currentTerm, 'no later term than currentTerm is durable')
  assert(
    state.persistedLeasePromiseMs <= state.leasePromiseMs,
    'the durable lease promise is at most the longest one ever made',
  )
  assert(state.installing === null || state.role === 'follower', 'only a follower installs a snapshot')
  if (state.role === 'leader') {
    assert(state.leaderId !== null, 'a leader knows who leads')
    assert(state.persistedHardState.currentTerm === currentTerm, 'a leader leads a durable term')
    const firstHeld = Math.max(state.termFirstIndex, log.baseIndex)
    assert(termAt(log, firstHeld) === currentTerm, "a leader's term begins with its own entry")
  } else {
    assert(state.progress.size === 0, 'only a leader keeps progress')
    assert(state.transfer === null, 'only a leader hands over')
  }
}
