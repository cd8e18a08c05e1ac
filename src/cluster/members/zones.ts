// Pure functions on the zones of members. A member without a zone is a failure domain of its own.
import { failureTolerance } from '../../node/reporting/failure-tolerance.js'
import type { MemberHealth } from './member-health.js'

type MemberList = readonly MemberHealth[]

export function zoneOf({ tags }: MemberHealth): string | undefined {
  return tags?.zone
}

/** Returns the distinct zones of these members. */
export function zonesOf(members: MemberList): readonly string[] {
  return [...new Set(members.flatMap((member) => zoneOf(member) ?? []))]
}

export function countFailureDomains(members: MemberList): number {
  return zonesOf(members).length + members.filter((member) => zoneOf(member) === undefined).length
}

/** Returns whether a majority of the voters remains if `zone` fails. `counts` says which voters are available. */
export function survivesZone(voters: MemberList, zone: string, counts: (voter: MemberHealth) => boolean): boolean {
  return failureTolerance(voters, (voter) => counts(voter) && zoneOf(voter) !== zone) >= 0
}

/** Returns the zone that holds a majority of these voters, if there is one. */
export function majorityZoneOf(voters: MemberList): string | undefined {
  return zonesOf(voters).find((zone) => failureTolerance(voters, (voter) => zoneOf(voter) === zone) >= 0)
}
