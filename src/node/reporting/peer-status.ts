// The leader's view of each peer: its replication progress, whether it responds, and what it has lost.
import { findMember } from '../../core/configuration.js'
import { currentConfiguration } from '../../core/core.js'
import { peersWithoutEntries } from '../../core/large-messages.js'
import { heardAt, type LostEntries } from '../../core/progress.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, Member, NodeId } from '../../core/types.js'
import type { LogFacts } from '../log/node-log.js'
import type { SettingValues } from '../options/settings.js'
import type { PeerFacts } from '../peers/peers.js'
import type { SnapshotTransfer } from '../snapshots/snapshot-progress.js'
import type { SnapshotFacts } from '../snapshots/snapshots.js'

/** One peer as its leader sees it. */
export interface PeerStatus {
  /** Id of the peer. */
  readonly id: NodeId
  /** `snapshot`: it needs entries that the leader's log no longer contains. */
  readonly state: 'probe' | 'replicate' | 'snapshot'
  /** Index of the next entry to send to the peer. */
  readonly nextIndex: LogIndex
  /** Highest index that the peer is known to have persisted. */
  readonly matchIndex: LogIndex
  /** Number of unanswered AppendEntries messages. */
  readonly inflight: number
  /** Time since the peer was last heard from in this term, in ms; null if never. */
  readonly lastContactMs: number | null
  /**
   * The newest state machine version that the peer accepts; null if it hasn't reported one. The leader asks only while its own program
   * supports a newer version than the active one.
   */
  readonly stateVersion: number | null
  /** Whether the peer has been silent for two election timeouts, counting from when this node became leader. */
  readonly silent: boolean
  /** A lower bound on how long the peer has been missing a committed entry, in ms; 0 while it keeps up. */
  readonly behindMs: number
  /** Why this node refuses the peer's connections; null if it doesn't. */
  readonly refusal: string | null
  /**
   * Whether a node with this id connects with an empty store, which means that the member's original store is lost. Remove the member, then
   * add it again.
   */
  readonly lostStore: boolean
  /** The peer's minimum heartbeat round-trip time in the last few seconds, in ms; null if it answered no heartbeat. */
  readonly roundTripMs: number | null
  /**
   * Approximate number of bytes that the peer is missing: entry payloads, plus the rest of the snapshot if the log no
   * longer goes back far enough. With a state on disk, the number may be far too low until the leader has written a
   * snapshot that includes that state.
   */
  readonly lagBytes: number
  /** In the `snapshot` state, the number of snapshot bytes that the peer last reported having; otherwise absent. */
  readonly snapshotOffset?: number | undefined
  /** The snapshot transfer in progress; absent if there is none, as during the pause after a failed one. */
  readonly snapshotTransfer?: SnapshotTransfer | undefined
  /**
   * Entries that the peer acknowledged and then lost to a disk rollback. Describes the latest such loss under this
   * leader; null if none.
   */
  readonly lostEntries: LostEntries | null
}

/** A peer counts as silent after this many election timeouts without contact. */
const SILENT_TIMEOUTS = 2
/** How long a refusal is reported, in ms. A refused peer retries within this time. */
const REFUSED_FOR_MS = 30_000
/**
 * How long a node keeps reporting undelivered entries after it transferred leadership because of them, in ms. If every
 * link drops entries, only former leaders know about it.
 */
const REMEMBERED_MS = 60_000

/** The inputs to a peer's status, other than the core's state. */
export interface PeerStatusFacts extends PeerFacts, LogFacts, SnapshotFacts {
  readonly settings: Pick<SettingValues, 'electionTimeoutMs' | 'heartbeatIntervalMs'>
  readonly now: number
}

export function peersOf(state: CoreView, facts: PeerStatusFacts): readonly PeerStatus[] {
  const { now, settings, committedForMs, refusalOf, withLaterStore, roundTripMs, otherClusterPeers = [] } = facts
  // If the member responds, another cluster's node only shares its id, as a restored copy does.
  const isIdShared = (id: NodeId, contactAt: number | null): boolean =>
    otherClusterPeers.includes(id) && contactAt !== null && now - contactAt < settings.electionTimeoutMs
  const configuration = currentConfiguration(state)
  return [...state.progress].map(([id, progress]) => ({
    id,
    state: progress.state,
    nextIndex: progress.nextIndex,
    matchIndex: progress.matchIndex,
    inflight: progress.inflight.length,
    lastContactMs: progress.contactAt === null ? null : Math.max(0, now - progress.contactAt),
    stateVersion: progress.stateVersion === 0 ? null : progress.stateVersion,
    silent: now - heardAt(state, progress) >= SILENT_TIMEOUTS * settings.electionTimeoutMs,
    // Cap the reported lag in two ways. A peer can't have been behind before it was added. And a new leader doesn't
    // know yet which entries the peer has, so time before `quorumCheckSince` doesn't count.
    behindMs: Math.min(
      committedForMs(Math.max(progress.matchIndex + 1, progress.addedAt)),
      Math.max(0, now - state.quorumCheckSince),
    ),
    refusal: isIdShared(id, progress.contactAt) ? null : (refusalOf(id, REFUSED_FOR_MS)?.error.message ?? null),
    lostStore:
      withLaterStore.includes(id) || hasLostStore(findMember(configuration, id), refusalOf(id, REFUSED_FOR_MS)),
    roundTripMs: roundTripMs(id),
    lagBytes: lagBytesOf({ id, matchIndex: progress.matchIndex }, state, facts),
    ...(progress.state === 'snapshot' && { snapshotOffset: progress.transferOffset }),
    ...(progress.state === 'snapshot' && transferField(id, facts)),
    lostEntries: progress.lostEntries === null ? null : { ...progress.lostEntries },
  }))
}

/** Returns the peers to which this node's large messages are known to get lost. */
export function largeMessagesLostTo(state: CoreView, electionTimeoutMs: number): readonly NodeId[] {
  const { lostEntriesTransfer: transfer, now } = state
  const remembered = transfer !== null && now - transfer.at < REMEMBERED_MS ? transfer.peers : []
  // Drop the peers that have caught up since their messages were lost. Only a leader can see that.
  const open = remembered.filter((id) => (state.progress.get(id)?.matchIndex ?? -1) < state.log.lastIndex)
  return [...new Set([...peersWithoutEntries(state, electionTimeoutMs), ...open])]
}

/**
 * Whether the member lost its disk: a node with its id was refused for having an empty store that isn't the member's
 * recorded store.
 */
function hasLostStore(member: Member | null, refusal: ReturnType<PeerFacts['refusalOf']>): boolean {
  return member?.storeId !== undefined && refusal !== null && refusal.isEmpty && refusal.storeId !== member.storeId
}

/** Estimates the bytes that the leader still has to send to the peer. */
function lagBytesOf(
  { id, matchIndex }: Pick<PeerStatus, 'id' | 'matchIndex'>,
  { log }: CoreView,
  facts: PeerStatusFacts,
): number {
  const snapshot = matchIndex < log.baseIndex ? missingSnapshotBytes(id, facts) : 0
  return snapshot + facts.payloadFrom(Math.max(matchIndex, log.baseIndex) + 1)
}

function missingSnapshotBytes(id: NodeId, facts: PeerStatusFacts): number {
  const { doneBytes = 0, totalBytes = null } = facts.transferTo?.(id) ?? {}
  if (totalBytes !== null) return Math.max(0, totalBytes - doneBytes)
  // The latest stored snapshot may omit the states on disk, and so be much smaller than the full snapshot that the peer
  // gets.
  return Math.max(facts.snapshotBytes, facts.fullSnapshotBytes ?? 0, doneBytes)
}

function transferField(id: NodeId, facts: PeerStatusFacts): Pick<PeerStatus, 'snapshotTransfer'> {
  const snapshotTransfer = facts.transferTo?.(id) ?? null
  return snapshotTransfer === null ? {} : { snapshotTransfer }
}
