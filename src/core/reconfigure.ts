// New timings and bounds for a running core; the membership stays as it is. Timers restart, so that nobody is judged by the new timings for
// a silence that the old ones allowed.
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { ReconfigureEvent } from './event.js'
import { resetElectionTimer } from './timers.js'

/** From here on the core has these options. */
export function onReconfigure(core: Core, event: ReconfigureEvent): void {
  const { electionTimeoutMs, heartbeatIntervalMs, appendEntries, inflightMessages, entryBytes, stateVersion } = event
  assert(electionTimeoutMs > 0 && heartbeatIntervalMs > 0, 'timings are above 0')
  assert(appendEntries >= 1 && inflightMessages >= 1, 'at least one entry and one message may be sent')
  const before = core.options
  core.options = {
    ...before,
    electionTimeoutMs,
    heartbeatIntervalMs,
    appendEntries,
    inflightMessages,
    entryBytes,
    stateVersion,
  }
  const isAsBefore =
    electionTimeoutMs === before.electionTimeoutMs && heartbeatIntervalMs === before.heartbeatIntervalMs
  if (!isAsBefore) restartTimers(core)
}

/**
 * With a shorter timeout a follower would campaign, and a leader step down, for a silence that was normal when it
 * began. With a longer one the old deadline would come before the leader's next heartbeat.
 */
function restartTimers(core: Core): void {
  const { state, options } = core
  resetElectionTimer(core)
  state.quorumCheckSince = state.now
  // The others may already expect heartbeats at the new interval. An early one does no harm.
  state.heartbeatDeadline = Math.min(state.heartbeatDeadline, state.now + options.heartbeatIntervalMs)
}
