// What `status` can vouch for with the statuses that it has: whether it sees the whole cluster, and how many voters may
// stop.
import type { NodeId } from '../../core/types.js'
import { hasExpiredCertificate, isRefusedAtItsAddress } from '../../node/diagnosis/credential-findings.js'
import type { Evidence } from '../../node/diagnosis/evidence.js'
import { type Finding, finding, formatIds } from '../../node/diagnosis/finding.js'
import { failureTolerance } from '../../node/reporting/failure-tolerance.js'

/** Warns that the leader's status is missing, unless the other findings show that there is no leader. */
export function missingLeaderFindings({ leader, running }: Evidence, others: readonly Finding[]): readonly Finding[] {
  const followed = running.find(({ quorumOk }) => quorumOk)?.leader ?? null
  if (leader !== null || (followed === null && others.some(({ severity }) => severity !== 'advice'))) return []
  const who = followed === null ? 'a leader' : `the leader, '${followed.id}',`
  return [
    finding('noLeaderStatus', 'warning', {
      cause: `The status of ${who} is missing, and only the leader knows which members are down, behind or diverged.`,
      fix: "Add the leader's endpoint, or run this command on its machine.",
      members: followed === null ? [] : [followed.id],
    }),
  ]
}

/**
 * Returns how many more voters may stop; null without the leader's status. It may be less than the leader's own figure,
 * because a leader checks neither its own address nor the others' certificates.
 */
export function faultToleranceOf(evidence: Evidence): number | null {
  const { leader, members, running, nodes } = evidence
  if (leader === null || leader.faultTolerance === null) return null
  const counts = (id: NodeId): boolean =>
    !leader.peers.some((peer) => peer.id === id && peer.silent) &&
    !running.some(({ unreachable }) => unreachable?.includes(id)) &&
    !isRefusedAtItsAddress(id, evidence) &&
    !hasExpiredCertificate(nodes.get(id))
  const voters = members.filter(({ suffrage }) => suffrage === 'voter').map(({ id }) => id)
  return Math.max(0, Math.min(leader.faultTolerance, failureTolerance(voters, counts)))
}

/** Returns the lines that say how many voters may stop, and which members only the leader has described. */
export function limitLines(evidence: Evidence): readonly string[] {
  const more = faultToleranceOf(evidence)
  if (more === null) return []
  const margin = `${['No voter', '1 more voter'][more] ?? `${more} more voters`} may stop.`
  const unseen = evidence.members.map(({ id }) => id).filter((id) => !evidence.nodes.has(id))
  if (unseen.length === 0) return [margin]
  const links = `the links from ${unseen.length === 1 ? 'it' : 'them'} to the leader and the other voters`
  return [
    margin,
    `Not checked, for lack of a status: the disk, certificate and delays of ${formatIds(unseen)}, and ${links}.`,
  ]
}
