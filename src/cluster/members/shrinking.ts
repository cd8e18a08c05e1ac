// Decides when a cluster may have fewer voters, and so keep fewer copies of a write. Neither a shutdown nor a silence
// shows what the operator intends, so only the members' options count.
import { failureTolerance } from '../../node/reporting/failure-tolerance.js'
import type { MemberHealth } from './member-health.js'

/** The fewest voters that tolerate a failure. */
export const MIN_VOTERS = 3

/**
 * Returns the number of voters that these members' options ask for. The largest counts, so that one misconfigured
 * process can't reduce the copies that the others rely on.
 */
export function requestedVoters(members: readonly MemberHealth[]): number {
  return Math.max(1, ...members.map(({ tags }) => tags?.voters ?? tags?.members ?? MIN_VOTERS))
}

/** Returns whether the member has closed with the option `shrinkOnClose`. One that crashed never counts. */
export function hasResigned({ hasClosed, tags }: MemberHealth): boolean {
  return hasClosed && tags?.shrinkOnClose === true
}

/**
 * Returns the voters that a closing voter demotes so that the running ones keep a majority, in order and ending with
 * itself. Empty if the voters should stay.
 */
export function votersToRetire(seen: readonly MemberHealth[], id: string): readonly string[] {
  const voters = seen.filter(({ votes }) => votes)
  const keepsRunning = (voter: MemberHealth): boolean => voter.isResponsive && voter.id !== id
  const resigned = voters.filter(hasResigned).map((voter) => voter.id)
  if (!resigned.includes(id) || failureTolerance(voters, keepsRunning) >= 0) return []
  const remaining = voters.filter((voter) => !hasResigned(voter))
  if (failureTolerance(remaining, keepsRunning) < 0) return []
  // A tiebreaker must not end up with the only up-to-date copy.
  if (!remaining.some((voter) => keepsRunning(voter) && voter.tags?.leadership !== 'avoid')) return []
  return [...resigned.filter((other) => other !== id), id]
}
