// What a leader says about each of its peers: how far it is, whether it is heard, and what it has lost.
import { findMember } from '../../core/configuration.js'
import { currentConfiguration } from '../../core/core.js'
import { peersWithoutEntries } from '../../core/large-messages.js'
import { heardAt, type LostEntries } from '../../core/progress.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, Member, NodeId } from '../../core/types.js'
import type { LogFacts } from '../log/node-log.js'
import type { SettingValues } from '../options/settings.js'
import type { PeerFacts } from '../peers/peers.js'

/** One peer as its leader sees it. */
export interface PeerStatus {
  /** Id of the peer. */
  readonly id: NodeId
  /** `snapshot`: it needs entries that the leader's log does not hold any more. */
  readonly state: 'probe' | 'replicate' | 'snapshot'
  /** The next entry that the leader sends it. */
  readonly nextIndex: LogIndex
  /** The peer has everything up to here on disk. */
  readonly matchIndex: LogIndex
  /** AppendEntries that are not answered yet. */
  readonly inflight: number
  /** Time since the peer was last heard in this term, ms; null for never. */
  readonly lastContactMs: number | null
  /**
   * The newest version of the state machine that the peer takes part in, asked while the leader's program knows a newer one than
   * the one in force; null if it hasn't said so.
   */
  readonly stateVersion: number | null
  /** Whether it was not heard for two election timeouts, counted from when this node began to lead. */
  readonly silent?: boolean | undefined
  /** For how long it has lacked an entry that is committed, at least, ms; 0 while it keeps up. */
  readonly behindMs?: number | undefined
  /** Why this node refuses to talk to it; null if it doesn't. */
  readonly refusal?: string | null | undefined
  /** Whether a node of its id comes with an empty store: the one that the member was added with is lost. Remove it, then add it anew. */
  readonly lostStore?: boolean | undefined
  /** The shortest time in which it answered a heartbeat within the last seconds, ms; null when it answered none. */
  readonly roundTripMs?: number | null | undefined
  /** About how much it isn't known to have, bytes: payload of entries, and the snapshot where the log no longer reaches back. */
  readonly lagBytes?: number | undefined
  /** What it had acknowledged and then lacked, because its disk went back in time: the latest such loss in this leadership; null for none. */
  readonly lostEntries?: LostEntries | null | undefined
}

/** Without a word for so many election timeouts a peer counts as silent. */
const SILENT_TIMEOUTS = 2
/** A peer that is refused tries again within that time, ms. */
const REFUSED_FOR_MS = 30_000
/** For how long a node that handed over because of lost entries says so, ms. Where all links lose them, only former leaders know. */
const REMEMBERED_MS = 60_000

/** What beside the core's state goes into the status of a peer. */
export interface PeerStatusFacts extends PeerFacts, LogFacts {
  readonly settings: Pick<SettingValues, 'electionTimeoutMs'>
  readonly now: number
  readonly snapshotBytes: number
}

export function peersOf(state: CoreView, facts: PeerStatusFacts): readonly PeerStatus[] {
  const { now, settings, committedForMs, refusalOf, withLaterStore, roundTripMs } = facts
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
    // What was committed before it was added is not older for it than that, and a new leader doesn't know yet what it holds.
    behindMs: Math.min(
      committedForMs(Math.max(progress.matchIndex + 1, progress.addedAt)),
      Math.max(0, now - state.quorumCheckSince),
    ),
    refusal: refusalOf(id, REFUSED_FOR_MS)?.error.message ?? null,
    lostStore:
      withLaterStore.includes(id) || hasLostStore(findMember(configuration, id), refusalOf(id, REFUSED_FOR_MS)),
    roundTripMs: roundTripMs(id),
    lagBytes: lagBytesOf(progress.matchIndex, state, facts),
    lostEntries: progress.lostEntries === null ? null : { ...progress.lostEntries },
  }))
}

/** The peers to which this node loses large messages, as far as it knows. */
export function largeMessagesLostTo(state: CoreView, electionTimeoutMs: number): readonly NodeId[] {
  const { escape, now } = state
  const remembered = escape !== null && now - escape.at < REMEMBERED_MS ? escape.peers : []
  // A leader sees for itself when a peer has everything again.
  const open = remembered.filter((id) => (state.progress.get(id)?.matchIndex ?? -1) < state.log.lastIndex)
  return [...new Set([...peersWithoutEntries(state, electionTimeoutMs), ...open])]
}

/** Whoever is refused with an empty store under the id of a member that had another one is that member, without its disk. */
function hasLostStore(member: Member | null, refusal: ReturnType<PeerFacts['refusalOf']>): boolean {
  return member?.storeId !== undefined && refusal !== null && refusal.isEmpty && refusal.storeId !== member.storeId
}

/** What the leader still has to send, as far as it knows. */
function lagBytesOf(matchIndex: LogIndex, { log }: CoreView, facts: PeerStatusFacts): number {
  const snapshot = matchIndex < log.baseIndex ? facts.snapshotBytes : 0
  return snapshot + facts.payloadFrom(Math.max(matchIndex, log.baseIndex) + 1)
}
