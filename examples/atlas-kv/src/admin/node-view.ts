// Builds one node's view of the cluster: each member's configuration and, on the leader, its replication progress. Pure
// functions.
import type { Configuration, Member, RaftStatus } from 'helios-raft'
import { addressesOf } from '../node/addresses.js'

/** One member. Progress fields are null on a non-leader, because only the leader tracks the other members. */
export interface NodeView {
  readonly id: string
  /** The member's Raft address. */
  readonly address: string
  /** Whether the member's vote currently counts. */
  readonly suffrage: 'voter' | 'learner'
  /**
   * Effect of the joint consensus change in progress on this member: it becomes a voter, becomes a learner, or is
   * removed. Null if there is no such change (§6).
   */
  readonly change: 'joining' | 'demoting' | 'leaving' | null
  readonly isLeader: boolean
  /** Client-facing `host:port`; null if unknown. */
  readonly http: string | null
  readonly resp: string | null
  readonly matchIndex: number | null
  /** `snapshot`: the member needs entries that the leader has compacted, so it is sent a snapshot first. */
  readonly replication: 'probe' | 'replicate' | 'snapshot' | null
  /** Number of entries the member is missing; 0 when it has caught up. */
  readonly lag: number | null
  readonly lastContactMs: number | null
  /** Round-trip time from the leader. */
  readonly roundTripMs: number | null
}

/** The membership as one node sees it. */
export interface ClusterView {
  readonly leader: string | null
  readonly term: number
  readonly commitIndex: number
  /** Id of the node that produced this view. */
  readonly seenBy: string
  /** Whether a joint configuration is active, which requires a majority of both the old and the new voters (§6). */
  readonly isJoint: boolean
  readonly nodes: readonly NodeView[]
}

export function clusterView(status: RaftStatus): ClusterView {
  const { id, leader, currentTerm, commitIndex, configuration } = status
  const isJoint = configuration.votersOutgoing.length > 0
  const nodes = nodeViews(status)
  return { leader: leader?.id ?? null, term: currentTerm, commitIndex, seenBy: id, isJoint, nodes }
}

/**
 * Builds the member list from a node's status. A member being removed by a joint change is still listed, because its
 * vote still counts.
 */
function nodeViews(status: RaftStatus): readonly NodeView[] {
  const { configuration, leader, lastIndex } = status
  const present = new Set(configuration.members.map(({ id }) => id))
  const outgoing = new Set(configuration.votersOutgoing.map(({ id }) => id))
  const leaving = configuration.votersOutgoing.filter(({ id }) => !present.has(id))
  const peers = new Map(status.peers.map((peer) => [peer.id, peer]))
  return [...configuration.members, ...leaving].map((member): NodeView => {
    const { http, resp } = addressesOf(member)
    const isSelf = member.id === status.id
    const peer = peers.get(member.id)
    const leads = status.role === 'leader'
    const matchIndex = leads && isSelf ? lastIndex : (peer?.matchIndex ?? null)
    const contact = peer?.lastContactMs ?? null
    return {
      id: member.id,
      address: member.address,
      suffrage: outgoing.has(member.id) ? 'voter' : member.suffrage,
      change:
        outgoing.size === 0
          ? null
          : changeOf(member, { stays: present.has(member.id), votedBefore: outgoing.has(member.id) }),
      isLeader: member.id === leader?.id,
      http: http === '' ? null : http,
      resp: resp === '' ? null : resp,
      matchIndex,
      replication: peer?.state ?? null,
      lag: matchIndex === null ? null : Math.max(0, lastIndex - matchIndex),
      lastContactMs: leads && isSelf ? 0 : contact === null ? null : Math.round(contact),
      roundTripMs: typeof peer?.roundTripMs === 'number' ? Math.round(peer.roundTripMs * 10) / 10 : null,
    }
  })
}

/** A learner that stays a learner is not part of the change. */
function changeOf(
  { suffrage }: Member,
  { stays, votedBefore }: { readonly stays: boolean; readonly votedBefore: boolean },
): NodeView['change'] {
  if (!stays) return 'leaving'
  if (suffrage === 'voter') return votedBefore ? null : 'joining'
  return votedBefore ? 'demoting' : null
}

/** Counts voters and learners. In a joint configuration, both the old and the new voters count as voters (§6). */
export function countMembers({ members, votersOutgoing }: Configuration): {
  readonly voters: number
  readonly learners: number
} {
  const voters = new Set(votersOutgoing.map(({ id }) => id))
  for (const { id, suffrage } of members) if (suffrage === 'voter') voters.add(id)
  return { voters: voters.size, learners: members.filter(({ id }) => !voters.has(id)).length }
}
