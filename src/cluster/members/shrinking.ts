// Decides when a cluster may reduce its number of voters, and so keep fewer copies of each write. Only the members'
// options count, because neither a shutdown nor a crash shows that the operator wants a smaller cluster.
import { failureTolerance } from '../../node/reporting/failure-tolerance.js'
import type { MemberHealth } from './member-health.js'

/** The fewest voters that tolerate a failure. */
export const MIN_VOTERS = 3

/**
 * Returns the number of voters that these members' options request. The largest value wins, so that one misconfigured
 * process can't reduce the cluster's redundancy.
 */
export function requestedVoters(members: readonly MemberHealth[]): number {
  return Math.max(1, ...members.map(({ tags }) => tags?.voters ?? tags?.members ?? MIN_VOTERS))
}

/**
 * Returns whether the member has shut down cleanly with the option `shrinkOnClose`. A member that crashed never counts.
 */
export function hasResigned({ hasClosed, tags }: MemberHealth): boolean {
  return hasClosed && tags?.shrinkOnClose === true
}

/**
 * Returns the voters to demote when voter `id` closes, so that the running voters keep a majority. The list is in order
 * of demotion and ends with `id`. It is empty if nothing should change.
 */
export function votersToRetire(memberHealth: readonly MemberHealth[], id: string): readonly string[] {
  const voters = memberHealth.filter(({ votes }) => votes)
  const keepsRunning = (voter: MemberHealth): boolean => voter.isResponsive && voter.id !== id
  const resigned = voters.filter(hasResigned).map((voter) => voter.id)
  if (!resigned.includes(id) || failureTolerance(voters, keepsRunning) >= 0) return []
  const remaining = voters.filter((voter) => !hasResigned(voter))
  if (failureTolerance(remaining, keepsRunning) < 0) return []
  // Don't leave a member with `leadership: 'avoid'` (a tiebreaker) as the only voter, because it must not end up with
  // the only up-to-date copy of the data.
  if (!remaining.some((voter) => keepsRunning(voter) && voter.tags?.leadership !== 'avoid')) return []
  return [...resigned.filter((other) => other !== id), id]
}
