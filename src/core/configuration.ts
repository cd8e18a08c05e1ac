// Cluster configurations (§6): builds configuration 0 from the bootstrap list, validates configurations, and looks up
// members. Applying a change to a configuration is in membership-change.ts.
import type { Configuration, Member, MemberSpec, NodeId } from './types.js'

/** Maximum number of members in a cluster; a bound on every per-peer map. */
export const MAX_MEMBERS = 64

/** Maximum length of a member's address, and of its metadata (all keys and values together), in UTF-16 code units. */
export const MAX_ADDRESS_LENGTH = 255
export const MAX_METADATA_LENGTH = 1_024

const ID_PATTERN = /^[A-Za-z0-9._-]{1,64}$/

/** Returns whether `id` is a valid node id. */
export function isNodeId(id: unknown): id is NodeId {
  return typeof id === 'string' && ID_PATTERN.test(id)
}

/** Builds the configuration for a bootstrap list, with members sorted by id. */
export function bootstrapConfiguration(list: readonly MemberSpec[]): Configuration {
  const members = list.map((spec): Member => ({ ...spec, suffrage: spec.suffrage ?? 'voter' }))
  return { members: members.sort((a, b) => (a.id < b.id ? -1 : 1)), votersOutgoing: [] }
}

/** Describes what is wrong with a configuration; null if it is valid (H48). */
export function configurationProblem(configuration: Configuration): string | null {
  const { members, votersOutgoing } = configuration
  if (members.length > MAX_MEMBERS) return `there are ${members.length} members: at most ${MAX_MEMBERS} are allowed`
  const seen = new Set<NodeId>()
  for (const member of members) {
    if (seen.has(member.id)) return `member '${member.id}' is listed twice`
    seen.add(member.id)
  }
  for (const member of [...members, ...votersOutgoing]) {
    const problem = memberProblem(member)
    if (problem !== null) return problem
  }
  if (!members.some((member) => member.suffrage === 'voter')) return 'there is no voter'
  if (new Set(votersOutgoing.map((member) => member.id)).size < votersOutgoing.length) {
    return 'an outgoing voter is listed twice'
  }
  return null
}

function memberProblem({ id, address, metadata }: Member): string | null {
  if (!isNodeId(id)) return `'${id}' is not a node id (1 to 64 of A-Z a-z 0-9 . _ -)`
  if (address.length > MAX_ADDRESS_LENGTH) {
    return `the address of '${id}' has ${address.length} characters: at most ${MAX_ADDRESS_LENGTH} are allowed`
  }
  let length = 0
  for (const [name, value] of Object.entries(metadata ?? {})) length += name.length + value.length
  return length > MAX_METADATA_LENGTH
    ? `the metadata of '${id}' has ${length} characters: at most ${MAX_METADATA_LENGTH} are allowed`
    : null
}

/** Returns the ids of all other nodes that receive the log: members and outgoing voters. */
export function peersOf(configuration: Configuration, self: NodeId): readonly NodeId[] {
  const ids = [...configuration.members, ...configuration.votersOutgoing].map((member) => member.id)
  return [...new Set(ids)].filter((id) => id !== self)
}

/** Returns the member or outgoing voter with the given id, or null. */
export function findMember(configuration: Configuration | null, id: NodeId): Member | null {
  if (configuration === null) return null
  const named = (member: Member) => member.id === id
  return configuration.members.find(named) ?? configuration.votersOutgoing.find(named) ?? null
}
