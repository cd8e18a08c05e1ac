// One process's current view of the members' health. The leader is in direct contact with every member. Other processes
// rely on the heartbeats in the log, so they notice a killed process a few seconds later.
import type { Configuration, Member } from '../../core/types.js'
import type { PeerStatus } from '../../node/reporting/peer-status.js'
import type { RaftStatus } from '../../node/reporting/status.js'
import { type MemberTags, tagsOf } from '../../node/options/member-tags.js'
import type { Presence } from './presence.js'

export interface MemberHealth {
  readonly id: string
  readonly votes: boolean
  /** The member's tags, or null if it has none, as when it was added by hand. */
  readonly tags: MemberTags | null
  /** The order in which the members joined: larger for members that were added later. */
  readonly addedAt: number
  /** Whether the member is running, reachable, making progress, and has caught up since it started. */
  readonly isResponsive: boolean
  /** Whether the member is responsive and keeps up with the log. */
  readonly isHealthy: boolean
  /**
   * Whether the member has shut down, lost its disk, is excluded, or has been silent or stalled for longer than a
   * restart takes. If so, its vote should go to a non-voting member.
   */
  readonly isGone: boolean
  /** Whether this process saw the member shut down, and it hasn't registered since. */
  readonly hasClosed: boolean
  /** Whether the member is no longer expected to return. */
  readonly isLongGone: boolean
  /**
   * Whether the member is offline: its node is unreachable, and it has no registered process that could hold locks,
   * roles or jobs.
   */
  readonly isAway: boolean
  /** Whether a process with this id is running without its disk. It can't join until this member is removed. */
  readonly blocksRejoin: boolean
  /** Whether the member answers the leader but has made no progress for `aliveMs`. Only the leader knows this. */
  readonly isStalled: boolean
  /** Whether `cluster.exclude` was called for the member. */
  readonly isExcluded: boolean
}

/**
 * How long a member must be silent to count as gone, and as not expected to return, in multiples of `aliveMs`. The
 * defaults are 30 seconds and 10 minutes.
 */
export const GONE = 3
export const LONG_GONE = 60
/**
 * Maximum age of a recent heartbeat, as a fraction of `aliveMs`. Three are sent per `aliveMs`, so one may be missed.
 */
const RECENT = 0.75
/** A member counts as keeping up if it has lagged the commit index for less than this fraction of `aliveMs`. */
export const BEHIND = 0.1

interface HealthContext {
  readonly status: RaftStatus
  readonly presence: Presence
  readonly aliveMs: number
  /** How long this node has been leader, in ms; 0 if it isn't the leader. */
  readonly ledMs: number
  /** Returns how long the member has been reachable without making progress, in ms. */
  readonly stalledMs: (id: string) => number
  readonly isExcluded: (id: string) => boolean
  /**
   * Returns how long this process has known the member, in ms. This caps the time for which the member counts as
   * silent.
   */
  readonly knownMs: (member: Member) => number
}

export function assessMembers(members: readonly Member[], context: HealthContext): readonly MemberHealth[] {
  const peers = new Map(context.status.peers.map((peer) => [peer.id, peer]))
  const all = members.map((member) => assessMember(member, peers.get(member.id), context))
  const staying = all.filter(({ votes, isGone }) => votes && !isGone)
  // Don't expect a cleanly closed voter to return if all remaining voters joined after it: a deployment has replaced
  // it. Don't wait for a timeout either, because the next deployment may begin at any moment.
  const isReplaced = ({ votes, hasClosed, addedAt }: MemberHealth): boolean =>
    votes && hasClosed && staying.every((voter) => voter.addedAt > addedAt)
  return all.map((one) => (isReplaced(one) ? { ...one, isLongGone: true } : one))
}

function assessMember(member: Member, peer: PeerStatus | undefined, context: HealthContext): MemberHealth {
  const { status, presence, aliveMs } = context
  const { id, addedAt = 0 } = member
  const isKnownToRun = id === status.id || (id === status.leader?.id && status.quorumOk)
  const silentMs = isKnownToRun ? 0 : Math.min(silenceOf(id, peer, context), context.knownMs(member))
  const isHeard = peer === undefined ? silentMs < RECENT * aliveMs : !peer.silent
  const isAlive = presence.isAlive(id)
  const hasClosed = presence.hasClosed(id)
  // Ignore a lost-disk report while the member is still reachable: the report then comes from a second process that
  // uses the same id.
  const hasLostDisk = peer?.lostStore === true && !isHeard
  const stalledMs = peer === undefined ? 0 : context.stalledMs(id)
  const isStalled = isHeard && stalledMs >= aliveMs
  const isExcluded = context.isExcluded(id)
  const isResponsive = isAlive && isHeard && !isStalled
  return {
    id,
    votes: member.suffrage === 'voter',
    tags: tagsOf(member),
    addedAt,
    isResponsive,
    isStalled,
    isExcluded,
    hasClosed,
    isHealthy: isResponsive && (peer === undefined || (peer.matchIndex > 0 && peer.behindMs < BEHIND * aliveMs)),
    isGone: hasClosed || hasLostDisk || isExcluded || Math.max(silentMs, stalledMs) >= GONE * aliveMs,
    // A silent process may just be partitioned, so it gets a longer grace period than a process that shut down.
    isLongGone: silentMs >= (hasClosed ? GONE : LONG_GONE) * aliveMs,
    isAway: !isAlive && !isHeard,
    blocksRejoin: hasLostDisk && silentMs >= aliveMs,
  }
}

function silenceOf(id: string, peer: PeerStatus | undefined, { presence, aliveMs, ledMs }: HealthContext): number {
  if (peer === undefined) return presence.silentMs(id)
  if (peer.lastContactMs !== null) return peer.lastContactMs
  // No heartbeat could be committed while there was no leader, so a new leader first gives every member time to
  // respond.
  return ledMs < aliveMs ? ledMs : Math.max(ledMs, presence.silentMs(id))
}

export function votersIn({ members }: Configuration): readonly string[] {
  return members.flatMap(({ id, suffrage }) => (suffrage === 'voter' ? id : []))
}
