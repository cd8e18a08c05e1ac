// Applies new timings and limits to a running core, without affecting membership. Timers restart, so that a gap between
// heartbeats that was normal under the old timings doesn't trigger a new, shorter timeout.
import { assert } from './assert.js'
import type { Core } from './core.js'
import type { ReconfigureEvent } from './event.js'
import { resetElectionTimer } from './timers.js'

/** Replaces the core's timings and limits with those in the event. */
export function onReconfigure(core: Core, event: ReconfigureEvent): void {
  const { electionTimeoutMs, heartbeatIntervalMs, appendEntries, inflightMessages, entryBytes, stateVersion } = event
  assert(
    electionTimeoutMs > 0 && heartbeatIntervalMs > 0,
    'invalid electionTimeoutMs %1 or heartbeatIntervalMs %2; expected: timings are above 0',
    electionTimeoutMs,
    heartbeatIntervalMs,
  )
  assert(
    appendEntries >= 1 && inflightMessages >= 1,
    'invalid appendEntries %1 or inflightMessages %2; expected: at least one entry and one message may be sent',
    appendEntries,
    inflightMessages,
  )
  const before = core.options
  core.options = {
    ...before,
    electionTimeoutMs,
    heartbeatIntervalMs,
    appendEntries,
    inflightMessages,
    learnerBatchMs: event.learnerBatchMs,
    entryBytes,
    stateVersion,
    announcedVersions: event.announcedVersions ?? before.announcedVersions,
    memberTags: event.memberTags ?? before.memberTags,
  }
  const isAsBefore =
    electionTimeoutMs === before.electionTimeoutMs && heartbeatIntervalMs === before.heartbeatIntervalMs
  if (!isAsBefore) restartTimers(core)
}

/**
 * Restarts the timers after a change of timings. Otherwise a shorter timeout could make a follower campaign, or a
 * leader step down, over a silence that was normal when it began. With a longer timeout, the old deadline would expire
 * before the leader's next heartbeat.
 */
function restartTimers(core: Core): void {
  const { state, options } = core
  resetElectionTimer(core)
  state.quorumCheckSince = state.now
  // Peers may already expect heartbeats at the new interval, and an early heartbeat is harmless.
  state.heartbeatDeadline = Math.min(state.heartbeatDeadline, state.now + options.heartbeatIntervalMs)
}
