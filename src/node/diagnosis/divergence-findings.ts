// Findings for members whose states differ. Every member may report the same difference, and one that stops for it
// looks like any other that is down, so the other findings ask here what the difference already explains.
import type { Member, NodeId } from '../../core/types.js'
import { DIVERGENCE_ADVICE, divergenceText, isReplayDifference, REPLAY_ADVICE } from '../failures/divergence-text.js'
import { failureTolerance } from '../reporting/failure-tolerance.js'
import type { RaftStatus } from '../reporting/status.js'
import type { Evidence } from './evidence.js'
import { duration, type Finding, finding, formatIds } from './finding.js'

/** Reports the latest difference once, and once more for the members that only their own status explains. */
export function divergenceFindings(evidence: Evidence): readonly Finding[] {
  const divergence = latestDivergence(evidence)
  const compared = divergence?.groups.flat() ?? []
  const refusing = evidence.running.filter(({ comparison }) => comparison === 'contradicted')
  const stopped = [...evidence.nodes.values()].filter((status) => hasStoppedForDivergence(status))
  const unknownToOthers = stopped.filter(({ id }) => !compared.includes(id))
  const fix = `${DIVERGENCE_ADVICE}.`
  if (divergence === null) return [refusing, unknownToOthers].flatMap(ownReport)
  const refusingIds = refusing.map(({ id }) => id)
  const stoppedIds = stopped.map(({ id }) => id).filter((id) => compared.includes(id))
  const silentIds = compared.filter((id) => isOutvotedAndSilent(id, evidence))
  const cause = [
    divergenceText(divergence),
    ...sentence(stoppedIds, ['has', 'have'], 'stopped for that reason.'),
    ...sentence(silentIds, ['is', 'are'], 'outvoted and silent: by default, an outvoted member stops.'),
    ...sentence(refusingIds, ['refuses', 'refuse'], 'proposals and non-local reads until a comparison agrees.'),
  ].join(' ')
  const members = [...new Set([...compared, ...refusingIds])]
  return [finding('diverged', 'error', { cause, fix, members }), ...ownReport(unknownToOthers)]
}

/** Reports the members that serve although their replay check has failed. */
export function replayFindings({ running }: Evidence): readonly Finding[] {
  return running.flatMap(({ id, divergence }) => {
    if (divergence === null || !isReplayDifference(divergence)) return []
    return finding('diverged', 'error', { cause: divergenceText(divergence), fix: `${REPLAY_ADVICE}.`, members: [id] })
  })
}

export function uncomparedVoterFindings({ leader }: Evidence): readonly Finding[] {
  return (leader?.uncomparedVoters ?? []).map(({ id, forMs }) =>
    finding('uncomparedVoter', 'warning', {
      cause: `The state of '${id}' hasn't been compared for ${duration(forMs)}, so a difference would go unnoticed.`,
      fix: 'See its log: its digest may fail, or it may be far behind in applying entries. Fix the digest, or reduce the load.',
      members: [id],
    }),
  )
}

/** Returns the newest difference between members that any of the nodes knows of; null if there is none. */
export function latestDivergence({ running, reference }: Evidence): RaftStatus['divergence'] {
  const known = [reference, ...running].flatMap(({ divergence }) => divergence ?? [])
  return known.filter((each) => !isReplayDifference(each)).toSorted((one, other) => other.index - one.index)[0] ?? null
}

/** Whether the node was outvoted, failed its replay check, or stays off after either. */
export function hasStoppedForDivergence(status: RaftStatus | null | undefined): boolean {
  return status?.failure?.code === 'RAFT_DIVERGED'
}

/** Whether a member gave no status, isn't heard, and has probably stopped because it was outvoted. */
export function isOutvotedAndSilent(id: NodeId, evidence: Evidence): boolean {
  const { nodes, running, leader, reference } = evidence
  const [largest = [], ...others] = latestDivergence(evidence)?.groups ?? []
  const isInMinority = others.some((group) => group.includes(id) && group.length < largest.length)
  // While the best-informed member is contradicted too, even the largest group has outvoted no member.
  if (!isInMinority || nodes.has(id) || reference.comparison === 'contradicted') return false
  if (leader === null) return running.every(({ connected }) => !connected.includes(id))
  return leader.peers.some((peer) => peer.id === id && peer.silent)
}

/** Whether a difference explains why the member isn't running. */
export function isAbsentForDivergence(id: NodeId, evidence: Evidence): boolean {
  return hasStoppedForDivergence(evidence.nodes.get(id)) || isOutvotedAndSilent(id, evidence)
}

/** Whether the members that have stopped for a difference leave too few voters for an election. */
export function lacksMajorityForDivergence(evidence: Evidence): boolean {
  const voters = evidence.members.filter(({ suffrage }) => suffrage === 'voter')
  const remains = ({ id }: Member): boolean => !isAbsentForDivergence(id, evidence)
  return !voters.every(remains) && failureTolerance(voters, remains) < 0
}

/** Quotes the explanation of the first of these nodes, which has the field, the causes and the way out. */
function ownReport(statuses: readonly RaftStatus[]): readonly Finding[] {
  const [first] = statuses
  if (first === undefined) return []
  const members = statuses.map(({ id }) => id)
  const what =
    first.role === 'failed'
      ? sentence(members, ['has', 'have'], 'stopped, because states differ.')
      : sentence(members, ['refuses', 'refuse'], 'calls, because states differ.')
  const cause = [...what, `'${first.id}' reports: ${first.explanation ?? ''}`].join(' ')
  return [finding('diverged', 'error', { cause, fix: `${DIVERGENCE_ADVICE}.`, members })]
}

function sentence(ids: readonly NodeId[], [one, many]: readonly [string, string], rest: string): readonly string[] {
  return ids.length === 0 ? [] : [`${formatIds(ids)} ${ids.length === 1 ? one : many} ${rest}`]
}
