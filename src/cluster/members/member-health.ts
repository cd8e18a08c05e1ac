// The members as one process sees them at a moment: who answers, and who is gone. The leader hears all of them itself.
// The others rely on the signs of life in the log, and so notice a killed process some seconds later.
import type { Configuration, Member } from '../../core/types.js'
import type { PeerStatus } from '../../node/driver/peer-status.js'
import type { RaftStatus } from '../../node/driver/status.js'
import { type MemberTags, tagsOf } from '../../node/rules/member-tags.js'
import type { Presence } from './presence.js'

export interface MemberHealth {
  readonly id: string
  readonly votes: boolean
  /** Null for an older release. */
  readonly tags: MemberTags | null
  /** Larger for members that were added later. */
  readonly addedAt: number
  /** It runs, is heard, and has caught up since its start. */
  readonly isResponsive: boolean
  /** It answers, and keeps up with the log. */
  readonly isHealthy: boolean
  /** It has closed, lost its disk, or been silent for longer than a restart takes: a spare should have its vote. */
  readonly isGone: boolean
  /** Nobody should count on its return. */
  readonly isLongGone: boolean
  /** It holds nothing any more, and its node is not heard. */
  readonly isAway: boolean
  /** A process of its name is there without its disk, and can't come in until the member is removed. */
  readonly blocksItsName: boolean
}

/** Times of silence, in `aliveMs`: by default 30 seconds and ten minutes. */
const GONE = 3
const LONG_GONE = 60
/** Signs of life come three times in `aliveMs`. One may be missed. */
const RECENT = 0.75
/** A member keeps up while it lacks committed entries for less than this fraction of `aliveMs`. */
const BEHIND = 0.1

interface Sight {
  readonly status: RaftStatus
  readonly presence: Presence
  readonly aliveMs: number
  /** For how long this node has led, ms; 0 if it doesn't. */
  readonly ledMs: number
}

export function seenBy(members: readonly Member[], sight: Sight): readonly MemberHealth[] {
  const peers = new Map(sight.status.peers.map((peer) => [peer.id, peer]))
  const all = members.map((member) => see(member, peers.get(member.id), sight))
  const staying = all.filter(({ votes, isGone }) => votes && !isGone)
  // A deployment has replaced a voter that has closed when all that stay came after it. The next one may begin at any moment.
  const isReplaced = ({ id, votes, addedAt }: MemberHealth): boolean =>
    votes && sight.presence.hasClosed(id) && staying.every((voter) => voter.addedAt > addedAt)
  return all.map((one) => (isReplaced(one) ? { ...one, isLongGone: true } : one))
}

function see(member: Member, peer: PeerStatus | undefined, sight: Sight): MemberHealth {
  const { status, presence, aliveMs } = sight
  const { id, addedAt = 0 } = member
  const isKnownToRun = id === status.id || (id === status.leader?.id && status.quorumOk)
  const silentMs = isKnownToRun ? 0 : silenceOf(id, peer, sight)
  const isHeard = peer === undefined ? silentMs < RECENT * aliveMs : peer.silent !== true
  const [isAlive, hasClosed] = [presence.isAlive(id), presence.hasClosed(id)]
  // While the member itself is heard, a second process of its name takes nothing from it.
  const hasLostDisk = peer?.lostStore === true && !isHeard
  const isResponsive = isAlive && isHeard
  return {
    ...{ id, votes: member.suffrage === 'voter', tags: tagsOf(member), addedAt, isResponsive },
    isHealthy: isResponsive && (peer === undefined || (peer.matchIndex > 0 && (peer.behindMs ?? 0) < BEHIND * aliveMs)),
    isGone: hasClosed || hasLostDisk || silentMs >= GONE * aliveMs,
    // A process that closed cleanly and stays away was taken out on purpose. A silent one may only be cut off.
    isLongGone: silentMs >= (hasClosed ? GONE : LONG_GONE) * aliveMs,
    isAway: !isAlive && !isHeard,
    blocksItsName: hasLostDisk && silentMs >= aliveMs,
  }
}

function silenceOf(id: string, peer: PeerStatus | undefined, { presence, aliveMs, ledMs }: Sight): number {
  if (peer === undefined) return presence.silentMs(id)
  if (peer.lastContactMs !== null) return peer.lastContactMs
  // While there was no leader nobody could be heard, so a new one first gives everybody the time to answer.
  return ledMs < aliveMs ? ledMs : Math.max(ledMs, presence.silentMs(id))
}

export function votersIn({ members }: Configuration): readonly string[] {
  return members.flatMap(({ id, suffrage }) => (suffrage === 'voter' ? id : []))
}
