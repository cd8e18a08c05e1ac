// The configuration in force (§6): on every node the newest one in its log, from the moment that it is appended. The quorum changes with
// it, and so do a leader's peers.
import { assert } from './assert.js'
import { decodeConfiguration, encodeConfiguration } from './configuration-codec.js'
import { findMember, peersOf } from './configuration.js'
import { type Core, currentConfiguration } from './core.js'
import { forgetAnswers } from './forward-origins.js'
import { sendHeartbeat } from './heartbeat.js'
import { isSameMembers, withStores } from './membership-change.js'
import { newProgress } from './progress.js'
import { quorumOf } from './quorum.js'
import { finishConfirmedReads } from './read-index.js'
import { appendNext, broadcastAppends } from './replication.js'
import { withStateVersion } from './state-version.js'
import type { LogTrail } from './log-trail.js'
import type { Configuration, LogEntry, LogIndex, NodeId } from './types.js'

/** Maximum number of peers whose store ids are remembered. More than a cluster has members. */
const MAX_STORES = 1_024

/** The log was appended to, truncated or replaced: the newest configuration in it is in force from now on (H43). */
export function adoptConfiguration(core: Core): void {
  const { state, output } = core
  const held = state.log.configurations.at(-1)
  state.quorum = quorumOf(held?.configuration ?? null)
  if (held === undefined) return
  const { configuration } = held
  output.configuration = held
  if (state.founding === null || !isSameMembers(configuration.members, state.founding)) return
  state.founding = null
  output.isFounded = true
}

/**
 * A peer connected and reported its store id. It needn't be a member yet: it may become one on the same connection. The id is kept when a
 * connection ends, because the end of an old connection may be seen after the beginning of the next.
 */
export function noteStore({ state }: Core, peer: NodeId, storeId: string): void {
  const { stores } = state
  // A member without a store id could lose its disk, and vote again, without being noticed (H19): the newest always counts.
  if (!stores.has(peer) && stores.size >= MAX_STORES) forgetStranger(state)
  stores.set(peer, storeId)
}

function forgetStranger(state: Core['state']): void {
  const configuration = currentConfiguration(state)
  for (const id of state.stores.keys()) if (findMember(configuration, id) === null) return void state.stores.delete(id)
}

/**
 * `current` with the store ids that its members had when they first acknowledged something in their session. The store that is connected
 * now may be a different one: one that was lost, or the one that took its place. Returns `current` itself if nothing is new.
 */
export function boundToStores({ state }: Core, current: Configuration): Configuration {
  // This runs after each event of a leader, and usually there is nothing to do.
  if (hasAllStores(current)) return current
  return withStores(current, ({ id, addedAt = 0 }) => {
    const progress = state.progress.get(id)
    return progress?.addedAt === addedAt ? progress.storeId : undefined
  })
}

function hasAllStores({ members }: Configuration): boolean {
  for (const { storeId } of members) if (storeId === undefined) return false
  return true
}

/** A configuration entry was appended to `log`. */
export function noteConfiguration(log: LogTrail, { index, data }: LogEntry): void {
  const configuration = decodeConfiguration(data)
  assert(configuration !== null, 'entry % is a configuration', index)
  log.configurations.push({ index, configuration })
}

/** Leader or founder only: appends a configuration to its own log; it is in force at once. Returns its index. */
export function bringIntoForce(core: Core, next: Configuration): LogIndex {
  const configuration = withStateVersion(next, currentConfiguration(core.state))
  const index = appendNext(core, 'configuration', [encodeConfiguration(configuration)])
  core.state.log.configurations.push({ index, configuration })
  adoptConfiguration(core)
  return index
}

/**
 * Leader only: appends the next configuration, which is in force at once, with the store ids of its members as far as
 * they are known. Nodes that it leaves out still receive the log until it is committed.
 */
export function appendConfiguration(core: Core, next: Configuration): void {
  const { state } = core
  assert(state.role === 'leader', 'only a leader changes the configuration')
  const configuration = boundToStores(core, next)
  const before = state.log.lastIndex
  bringIntoForce(core, configuration)
  // New voters have a whole election timeout to be heard from.
  state.quorumCheckSince = state.now
  for (const id of peersOf(configuration, core.options.id)) {
    const addedAt = findMember(configuration, id)?.addedAt ?? 0
    if (state.progress.get(id)?.addedAt !== addedAt) state.progress.set(id, newProgress(before, addedAt))
  }
  broadcastAppends(core)
  // A ReadIndex round may have waited only for voters that are gone now. If no other voter is left, no answer would
  // ever end it.
  finishConfirmedReads(core)
}

/**
 * Leader only, once the configuration in force is committed: nodes that it leaves out are notified once they have it. The leader waits for
 * that no longer than an election timeout (H45).
 */
export function forgetDeparted(core: Core): void {
  const { state, options } = core
  const held = state.log.configurations.at(-1)
  assert(held !== undefined, 'a leader knows its configuration')
  if (held.index !== state.settledIndex) state.departingSince = state.now
  state.settledIndex = held.index
  if (state.departingSince === null) return
  const isOver = state.now - state.departingSince >= options.electionTimeoutMs
  const peers = new Set(peersOf(held.configuration, options.id))
  const departed = [...state.progress].filter(([id]) => !peers.has(id))
  for (const [id, progress] of departed) {
    if (progress.matchIndex < held.index && !isOver) continue
    sendHeartbeat(core, id, progress)
    state.progress.delete(id)
    forgetAnswers(core, id)
  }
  if (state.progress.size === peers.size) state.departingSince = null
}
