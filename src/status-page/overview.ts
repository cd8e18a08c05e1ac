// The content of the page as plain data: the statuses of all nodes that answered, combined member by member. Pure.
import type { Member, NodeId } from '../core/types.js'
import { findingsOf } from '../node/diagnosis/diagnose.js'
import { isOutvotedAndSilent, lacksMajorityForDivergence } from '../node/diagnosis/divergence-findings.js'
import { type Evidence, evidenceOf } from '../node/diagnosis/evidence.js'
import { isAbsenceHarmless } from '../node/diagnosis/votes.js'
import type { ApplicationStatus } from '../node/reporting/application-status.js'
import type { PeerStatus } from '../node/reporting/peer-status.js'
import type { RaftStatus } from '../node/reporting/status.js'
import { tagsOf } from '../node/options/member-tags.js'
import type { PollResult } from './status-poller.js'
import { type MemberState, memberStateOf } from './member-state.js'
import { type PageFinding, writeRefusalsOf } from './write-refusals.js'

/** One member, as it reports itself and as the leader sees it. */
export interface MemberView {
  readonly member: Member
  readonly standing: MemberState
  /** The member's own status; null if it wasn't polled or didn't respond. */
  readonly own: RaftStatus | null
  /** The leader's view of the member; null for the leader itself, or if the leader's status is unavailable. */
  readonly peer: PeerStatus | null
  /** Number of committed entries that the member is missing; null if unknown. */
  readonly lag: number | null
}

export interface Overview {
  /** The node that serves the page. */
  readonly self: RaftStatus
  /** The leader's status; null unless it responded and has a quorum. */
  readonly leader: RaftStatus | null
  readonly leaderId: NodeId | null
  readonly term: number
  /** Whether the cluster has a known leader, and so can accept writes. */
  readonly isWorking: boolean
  /** Whether writes fail because states differ: all members that run refuse them, or too many have stopped. */
  readonly isHaltedByDivergence: boolean
  readonly findings: readonly PageFinding[]
  /** The members, sorted by group and then by id: the leader, other voters, spares, other learners, absent members. */
  readonly members: readonly MemberView[]
  /** Whether the page has no `others` callback for polling the other members, and so knows only this node's status. */
  readonly isAlone: boolean
  /** Why the other members couldn't be polled; null if they were. */
  readonly problem: string | null
}

/** @param answers - the other members' responses; null if the page doesn't poll them */
export function overviewOf(self: RaftStatus, answers: PollResult | null, application?: ApplicationStatus): Overview {
  // This node's own status is fresher than any copy among the answers.
  const statuses = [self, ...(answers?.statuses ?? []).filter(({ id }) => id !== self.id)]
  const evidence = evidenceAround(self, statuses)
  const leader = evidence?.leader ?? null
  const nodes = [...(evidence?.nodes.values() ?? [])]
  const leaderId = leader?.id ?? evidence?.running.find(({ quorumOk }) => quorumOk)?.leader?.id ?? null
  // A refused connection doesn't tell which member it was for. So silent members are marked as refusing connections
  // only if there are at least as many refusals as silent members.
  const unanswered = self.configuration.members.filter(({ id }) => !statuses.some((status) => status.id === id))
  const isRefused = answers !== null && answers.refusals >= Math.max(1, unanswered.length)
  const findings = findingsOf(statuses, isRefused ? unanswered.map(({ id }) => id) : [])
  const missed = findings.flatMap(({ kind, members }) => (kind === 'down' ? members : []))
  const known = { leaderId, isAsked: answers !== null, isRefused, missed }
  const members = evidence === null ? [] : membersOf(evidence, known)
  return {
    self,
    leader,
    leaderId,
    term: leader?.currentTerm ?? Math.max(0, ...nodes.map(({ currentTerm }) => currentTerm)),
    isWorking: leaderId !== null,
    isHaltedByDivergence: evidence !== null && isHaltedByDivergence(evidence),
    findings: [...writeRefusalsOf(self, application), ...findings],
    members,
    isAlone: answers === null,
    problem: answers?.problem ?? null,
  }
}

/**
 * Returns the combined statuses of the nodes in this node's own cluster, even if more of the responses came from
 * another cluster.
 */
function evidenceAround(self: RaftStatus, statuses: readonly RaftStatus[]): Evidence | null {
  const evidence = evidenceOf(statuses)
  return evidence?.foreignNodes.includes(self) === true ? evidenceAround(self, evidence.foreignNodes) : evidence
}

function isHaltedByDivergence(evidence: Evidence): boolean {
  // A follower alone can't tell whether the others refuse too.
  const allRefuse =
    evidence.leader !== null && evidence.running.every(({ comparison }) => comparison === 'contradicted')
  return allRefuse || lacksMajorityForDivergence(evidence)
}

interface Known {
  readonly leaderId: NodeId | null
  readonly isAsked: boolean
  readonly isRefused: boolean
  /** Members that `diagnose` reports as down. */
  readonly missed: readonly NodeId[]
}

function membersOf(evidence: Evidence, known: Known): readonly MemberView[] {
  const { nodes, leader, configuration } = evidence
  const present = new Set(configuration.members.map(({ id }) => id))
  // During a joint change, members that are leaving still vote.
  const leaving = configuration.votersOutgoing.filter(({ id }) => !present.has(id))
  const listed = [...configuration.members, ...leaving]
  const foreignNodes = [...nodes.values()].filter(({ id }) => !listed.some((member) => member.id === id))
  const waiting = foreignNodes.map(({ id, address }): Member => ({ id, address: address ?? '', suffrage: 'learner' }))
  const views = [...listed, ...waiting].map((member): MemberView => {
    const own = nodes.get(member.id) ?? null
    const peer = leader?.peers.find(({ id }) => id === member.id) ?? null
    const isMember = listed.includes(member)
    const { id, suffrage } = member
    const absence = {
      mayStayAway: isAbsenceHarmless(id, evidence),
      isMissed: known.missed.includes(id),
      isOutvoted: isOutvotedAndSilent(id, evidence),
    }
    const standing = memberStateOf({ id, suffrage, isMember, own, peer, ...absence, ...known })
    return { member, standing, own, peer, lag: lagOf(leader, peer) }
  })
  const rank = (view: MemberView): string => `${groupOf(view, known)}${view.member.id}`
  return views.sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
}

/** Returns a member's sort group. The few members that the cluster depends on come first. */
function groupOf({ member, standing }: MemberView, { leaderId }: Known): number {
  if (member.id === leaderId) return 0
  if (member.suffrage === 'voter') return 1
  if (standing.kind === 'away') return 4
  return tagsOf(member)?.votes === 'may' ? 2 : 3
}

/** Returns a member's lag in entries; null if unknown, as when a new leader hasn't heard from the member yet. */
function lagOf(leader: RaftStatus | null, peer: PeerStatus | null): number | null {
  return leader === null || peer === null || peer.lastContactMs === null
    ? null
    : Math.max(0, leader.commitIndex - peer.matchIndex)
}
