// Copies the members for a caller, who could otherwise change the configuration by which this node counts votes.
// `structuredClone` would be too slow for `status()` and `leader`, which a program may read for every request.
import type { Configuration, Member } from '../../core/types.js'

export function copyConfiguration(configuration: Configuration): Configuration {
  const { members, votersOutgoing } = configuration
  return { ...configuration, members: members.map(copyMember), votersOutgoing: votersOutgoing.map(copyMember) }
}

export function copyMember(member: Member): Member {
  return member.metadata === undefined ? { ...member } : { ...member, metadata: { ...member.metadata } }
}
