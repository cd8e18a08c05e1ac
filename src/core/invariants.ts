// Invariants that must hold between events (figure 3 and the comments on CoreState). `checkState` takes constant time
// and runs in production.
import { assert } from './assert.js'
import { lastTerm, termAt } from './log-trail.js'
import type { CoreView } from './state.js'

/**
 * Checks the invariants of a single core state in constant time. Nodes also run this check in production. Like
 * `CoreState`, not a stable API.
 * @throws InvariantViolation naming the first rule that is broken
 */
export function checkState(state: CoreView): void {
  const { log, currentTerm } = state
  checkIndexes(state)
  const lastLogTerm = lastTerm(log)
  assert(
    lastLogTerm <= currentTerm,
    'the last log term %1 exceeds currentTerm %2; expected: no entry is of a later term than currentTerm',
    lastLogTerm,
    currentTerm,
  )
  const durableTerm = state.persistedHardState.currentTerm
  assert(
    durableTerm <= currentTerm,
    'the durable term %1 exceeds currentTerm %2; expected: no later term than currentTerm is durable',
    durableTerm,
    currentTerm,
  )
  assert(
    state.persistedLeasePromiseMs <= state.leasePromiseMs,
    'the durable lease promise of %1 ms exceeds %2 ms; expected: the durable lease promise is at most the longest one ever made',
    state.persistedLeasePromiseMs,
    state.leasePromiseMs,
  )
  assert(
    state.installing === null || state.role === 'follower',
    'a %1 is installing a snapshot; expected: only a follower installs a snapshot',
    state.role,
  )
  if (state.role === 'leader') {
    assert(
      state.leaderId !== null,
      'the leader of term %1 has no leaderId; expected: a leader knows who leads',
      currentTerm,
    )
    assert(
      durableTerm === currentTerm,
      'leading term %1 while the durable term is %2; expected: a leader leads a durable term',
      currentTerm,
      durableTerm,
    )
    const firstHeld = Math.max(state.termFirstIndex, log.baseIndex)
    assert(
      termAt(log, firstHeld) === currentTerm,
      "entry %1 isn't of the leader's term %2; expected: a leader's term begins with its own entry",
      firstHeld,
      currentTerm,
    )
  } else {
    assert(
      state.progress.size === 0,
      'a %1 tracks replication progress; expected: only a leader keeps progress',
      state.role,
    )
    assert(state.transfer === null, 'a %1 is transferring leadership; expected: only a leader hands over', state.role)
  }
}

/** Checks the order of the indexes, from the base of the log to its end. */
function checkIndexes(state: CoreView): void {
  const { log, commitIndex, lastApplied, persistedIndex } = state
  assert(
    persistedIndex <= log.lastIndex,
    'persistedIndex %1 exceeds lastIndex %2; expected: persistedIndex %1 is in the log up to %2',
    persistedIndex,
    log.lastIndex,
  )
  assert(
    commitIndex <= log.lastIndex,
    'commitIndex %1 exceeds lastIndex %2; expected: commitIndex %1 is in the log up to %2',
    commitIndex,
    log.lastIndex,
  )
  assert(
    lastApplied <= commitIndex,
    'lastApplied %1 exceeds commitIndex %2; expected: lastApplied %1 is committed (%2)',
    lastApplied,
    commitIndex,
  )
  assert(
    lastApplied <= persistedIndex,
    'lastApplied %1 exceeds persistedIndex %2; expected: lastApplied %1 is durable (%2)',
    lastApplied,
    persistedIndex,
  )
  assert(
    log.baseIndex <= state.snapshotIndex,
    'baseIndex %1 exceeds snapshotIndex %2; expected: what was compacted up to %1 is in a snapshot',
    log.baseIndex,
    state.snapshotIndex,
  )
  assert(
    state.snapshotIndex <= lastApplied,
    'snapshotIndex %1 exceeds lastApplied %2; expected: the snapshot of %1 holds what is applied',
    state.snapshotIndex,
    lastApplied,
  )
}
