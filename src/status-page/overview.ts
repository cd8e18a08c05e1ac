// What the page says, as plain data: the statuses of all that answered, put together member by member. Pure.
import type { Member, NodeId } from '../core/types.js'
import { diagnose } from '../node/diagnosis/diagnose.js'
import { type Evidence, evidenceOf, isRunning } from '../node/diagnosis/evidence.js'
import type { Finding } from '../node/diagnosis/finding.js'
import { mayStayAway } from '../node/diagnosis/votes.js'
import type { PeerStatus } from '../node/driver/peer-status.js'
import type { RaftStatus } from '../node/driver/status.js'
import { marksOf } from '../node/rules/marks.js'
import type { Answers } from './inquiry.js'
import { type Standing, standingOf } from './standing.js'

/** One member, by its own words and those of its leader. */
export interface MemberView {
  readonly member: Member
  readonly standing: Standing
  /** What it says itself; null where it wasn't asked, or says nothing. */
  readonly own: RaftStatus | null
  /** What the leader says of it; null for the leader itself, and while no leader is heard. */
  readonly peer: PeerStatus | null
  /** Committed entries that it lacks; null while nobody knows. */
  readonly lag: number | null
}

export interface Overview {
  /** The node whose page it is. */
  readonly self: RaftStatus
  /** Null unless it is among those that answered, with a quorum. */
  readonly leader: RaftStatus | null
  readonly leaderId: NodeId | null
  readonly term: number
  /** Whether writes are possible, as far as is known. */
  readonly isWorking: boolean
  readonly findings: readonly Finding[]
  /** The leader, the other voters, spares, the rest, and last those that are away; by id among these. */
  readonly members: readonly MemberView[]
  /** Whether this node alone was heard, because the page was given no `others`. */
  readonly isAlone: boolean
  /** Why the others could not be asked; null when they were. */
  readonly problem: string | null
}

/** @param answers - null when the page can't ask the others */
export function overviewOf(self: RaftStatus, answers: Answers | null): Overview {
  // This node knows best what it says itself.
  const statuses = [self, ...(answers?.statuses ?? []).filter(({ id }) => id !== self.id)]
  const evidence = evidenceAround(self, statuses)
  const leader = evidence?.leader ?? null
  const nodes = [...(evidence?.nodes.values() ?? [])]
  const leaderId = leader?.id ?? nodes.filter(isRunning).find(({ quorumOk }) => quorumOk)?.leader?.id ?? null
  const members = evidence === null ? [] : membersOf(evidence, { leaderId, isAsked: answers !== null })
  return {
    self,
    leader,
    leaderId,
    term: leader?.currentTerm ?? Math.max(0, ...nodes.map(({ currentTerm }) => currentTerm)),
    isWorking: leaderId !== null,
    findings: diagnose(statuses),
    members,
    isAlone: answers === null,
    problem: answers?.problem ?? null,
  }
}

/** Of the cluster that this node belongs to, even where more nodes of another one have answered. */
function evidenceAround(self: RaftStatus, statuses: readonly RaftStatus[]): Evidence | null {
  const evidence = evidenceOf(statuses)
  return evidence?.strangers.includes(self) === true ? evidenceAround(self, evidence.strangers) : evidence
}

interface Known {
  readonly leaderId: NodeId | null
  readonly isAsked: boolean
}

function membersOf(evidence: Evidence, known: Known): readonly MemberView[] {
  const { nodes, leader, configuration } = evidence
  const present = new Set(configuration.members.map(({ id }) => id))
  // Whoever leaves in a joint change still votes.
  const leaving = configuration.votersOutgoing.filter(({ id }) => !present.has(id))
  const listed = [...configuration.members, ...leaving]
  const strangers = [...nodes.values()].filter(({ id }) => !listed.some((member) => member.id === id))
  const waiting = strangers.map(({ id, address }): Member => ({ id, address: address ?? '', suffrage: 'learner' }))
  const views = [...listed, ...waiting].map((member): MemberView => {
    const own = nodes.get(member.id) ?? null
    const peer = leader?.peers.find(({ id }) => id === member.id) ?? null
    const isMember = listed.includes(member)
    const { id, suffrage } = member
    const standing = standingOf({ id, suffrage, isMember, mayStayAway: mayStayAway(id, evidence), own, peer, ...known })
    return { member, standing, own, peer, lag: lagOf(leader, peer) }
  })
  const rank = (view: MemberView): string => `${groupOf(view, known)}${view.member.id}`
  return views.sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
}

/** Among many processes the few that the cluster depends on come first. */
function groupOf({ member, standing }: MemberView, { leaderId }: Known): number {
  if (member.id === leaderId) return 0
  if (member.suffrage === 'voter') return 1
  if (standing.kind === 'away') return 4
  return marksOf(member)?.votes === 'may' ? 2 : 3
}

/** Before it has heard a member, a new leader doesn't know what that holds. */
function lagOf(leader: RaftStatus | null, peer: PeerStatus | null): number | null {
  return leader === null || peer === null || peer.lastContactMs === null
    ? null
    : Math.max(0, leader.commitIndex - peer.matchIndex)
}
