// Tracks the current configuration (§6). Every node uses the latest one in its log as soon as it is appended. The
// quorum and a leader's set of peers change with it.
import { assert } from './assert.js'
import { decodeConfiguration, encodeConfiguration } from './configuration-codec.js'
import { findMember, peersOf } from './configuration.js'
import { type Core, currentConfiguration } from './core.js'
import { dropCachedResponses } from './forward-origins.js'
import { sendHeartbeat } from './heartbeat.js'
import { hasInitialMembers, withStores } from './membership-change.js'
import { newProgress } from './progress.js'
import { quorumOf } from './quorum.js'
import { finishConfirmedReads } from './read-index.js'
import { appendNext } from './replication.js'
import { broadcastAppends } from './send-entries.js'
import { withStateVersion } from './state-version.js'
import type { LogTrail } from './log-trail.js'
import type { Configuration, LogEntry, LogIndex, NodeId } from './types.js'

/** Maximum number of peers whose store ids are remembered. More than a cluster has members. */
const MAX_STORES = 1_024

/** Adopts the latest configuration in the log after an append, truncation or reset (H43). */
export function adoptConfiguration(core: Core): void {
  const { state, output } = core
  const held = state.log.configurations.at(-1)
  state.quorum = quorumOf(held?.configuration ?? null)
  if (held === undefined) return
  const { configuration } = held
  output.configuration = held
  if (state.founding === null || !hasInitialMembers(configuration.members, state.founding)) return
  state.founding = null
  output.isFounded = true
}

/**
 * Records the store id of a peer that connected. The peer need not be a member yet, because it may become one on the
 * same connection. The id is kept after a disconnect, because the close of an old connection may be seen after a new
 * one opens.
 */
export function recordStoreId({ state }: Core, peer: NodeId, storeId: string): void {
  const { peerStoreIds } = state
  // Always record the latest id, even if the map is full. A member without a store id could lose its disk and vote
  // again unnoticed (H19).
  if (!peerStoreIds.has(peer) && peerStoreIds.size >= MAX_STORES) evictNonMemberStore(state)
  const progress = state.progress.get(peer)
  // Clear the peer's recorded boot number (which identifies its current run) when it connects with a new store, because
  // boot numbers of different stores aren't comparable.
  if (progress !== undefined && (peerStoreIds.get(peer) ?? storeId) !== storeId) progress.peerBoot = 0
  peerStoreIds.set(peer, storeId)
}

function evictNonMemberStore(state: Core['state']): void {
  const configuration = currentConfiguration(state)
  for (const id of state.peerStoreIds.keys()) {
    if (findMember(configuration, id) === null) return void state.peerStoreIds.delete(id)
  }
}

/**
 * Returns `current` with missing store ids filled in, or `current` itself if nothing changes. Each member gets the id
 * of the store that first acknowledged entries in its replication session. The store that is connected now isn't used,
 * because it could be a disk that was lost, or its replacement.
 */
export function boundToStores({ state }: Core, current: Configuration): Configuration {
  // Fast path: this runs after each event on a leader, and usually every member already has a store id.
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

/** Records a configuration entry that was appended to `log`. */
export function recordConfiguration(log: LogTrail, { index, data }: LogEntry): void {
  const configuration = decodeConfiguration(data)
  assert(configuration !== null, "entry %1 can't be decoded; expected: entry %1 is a configuration", index)
  log.configurations.push({ index, configuration })
}

/** Leader or bootstrap node only: appends a configuration, which takes effect immediately. Returns its index. */
export function appendAndAdopt(core: Core, next: Configuration): LogIndex {
  const configuration = withStateVersion(next, currentConfiguration(core.state))
  const index = appendNext(core, 'configuration', [encodeConfiguration(configuration)])
  core.state.log.configurations.push({ index, configuration })
  adoptConfiguration(core)
  return index
}

/**
 * Leader only: appends the next configuration, with all known store ids of its members. It takes effect immediately,
 * but removed nodes keep receiving the log until it is committed.
 */
export function appendConfiguration(core: Core, next: Configuration): void {
  const { state } = core
  assert(
    state.role === 'leader',
    'a %1 is appending a configuration; expected: only a leader changes the configuration',
    state.role,
  )
  const configuration = boundToStores(core, next)
  const before = state.log.lastIndex
  appendAndAdopt(core, configuration)
  // Give new voters a full election timeout to respond before the quorum check.
  state.quorumCheckSince = state.now
  for (const id of peersOf(configuration, core.options.id)) {
    const addedAt = findMember(configuration, id)?.addedAt ?? 0
    if (state.progress.get(id)?.addedAt !== addedAt) state.progress.set(id, newProgress(before, addedAt))
  }
  broadcastAppends(core)
  // A ReadIndex round may have been waiting only for voters that were just removed. If no other voter is left, no
  // response would ever complete it.
  finishConfirmedReads(core)
}

/**
 * Leader only, once the current configuration is committed: sends each removed node a final heartbeat after it has that
 * configuration, and stops replicating to it. Waits at most an election timeout (H45).
 */
export function dropRemovedPeers(core: Core): void {
  const { state, options } = core
  const held = state.log.configurations.at(-1)
  assert(held !== undefined, 'the leader has no configuration')
  if (held.index !== state.committedConfigurationIndex) state.departingSince = state.now
  state.committedConfigurationIndex = held.index
  if (state.departingSince === null) return
  const isOver = state.now - state.departingSince >= options.electionTimeoutMs
  const peers = new Set(peersOf(held.configuration, options.id))
  const departed = [...state.progress].filter(([id]) => !peers.has(id))
  for (const [id, progress] of departed) {
    if (progress.matchIndex < held.index && !isOver) continue
    sendHeartbeat(core, id, progress)
    state.progress.delete(id)
    dropCachedResponses(core, id)
  }
  if (state.progress.size === peers.size) state.departingSince = null
}
