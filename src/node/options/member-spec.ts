// Checks members that callers pass in, and makes frozen copies of them.
import { findMember, isNodeId, MAX_ADDRESS_LENGTH, MAX_METADATA_LENGTH } from '../../core/configuration.js'
import type { Configuration, Member, MemberSpec, NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import type { Transport } from '../../interfaces/transport.js'
import { checkKeys, refuse, show } from '../../base/option-checks.js'

const FIELDS = ['id', 'address', 'suffrage', 'metadata']
/**
 * Fields that the library sets on the members in a configuration. They are accepted and ignored when a caller passes
 * such a member back in.
 */
const SET_BY_LIBRARY = ['storeId', 'addedAt']

/** @param where - prefix for error messages. @throws RaftError RAFT_INVALID_OPTION */
export function resolveMember(spec: MemberSpec, where: string): Member {
  if (typeof spec !== 'object' || spec === null) {
    refuse(`${where}: ${show(spec)} is not a member: use an object with id and address`)
  }
  checkKeys(spec, FIELDS, 'field of a member', SET_BY_LIBRARY)
  const { id, address, suffrage = 'voter', metadata } = spec
  if (suffrage !== 'voter' && suffrage !== 'learner') {
    refuse(`${where}: the suffrage of '${String(id)}' is ${show(suffrage)}: use 'voter' or 'learner'`)
  }
  if (!isNodeId(id)) refuse(`${where}: '${String(id)}' is not a node id (1 to 64 of A-Z a-z 0-9 . _ -)`)
  checkAddress(address, `${where}: the address of '${id}'`)
  return Object.freeze({ id, address, suffrage, ...resolveMetadata(metadata, `${where}: the metadata of '${id}'`) })
}

/** Checks and copies a whole list. @throws RaftError RAFT_INVALID_OPTION */
export function resolveMembers(list: readonly MemberSpec[], where: string): readonly Member[] {
  if (!Array.isArray(list)) refuse(`${where} is given ${show(list)}: give a list of members`)
  if (list.length === 0) {
    throw new RaftError('RAFT_INVALID_CONFIGURATION', `${where} is given no member: a cluster has at least one voter`)
  }
  return (list as readonly MemberSpec[]).map((spec) => resolveMember(spec, where))
}

/** The suffrage and metadata that a node requests with `join`. */
export type JoinAs = Pick<MemberSpec, 'suffrage' | 'metadata'>

/** Validates and copies the `joinAs` option. The join request fills in the defaults. @throws RaftError RAFT_INVALID_OPTION */
export function resolveJoinAs(id: NodeId, given: JoinAs = {}): JoinAs {
  checkKeys(given, ['suffrage', 'metadata'], 'field of joinAs')
  const { metadata } = resolveMember({ ...given, id, address: id }, 'joinAs')
  return Object.freeze({ suffrage: given.suffrage, metadata })
}

/** Returns a placeholder member for changes that need only the id. @throws RaftError RAFT_INVALID_OPTION */
export function namedMember(id: NodeId, where: string): Member {
  if (!isNodeId(id)) refuse(`${where}: ${show(id)} is not a node id (1 to 64 of A-Z a-z 0-9 . _ -)`)
  return { id, address: '', suffrage: 'voter' }
}

/** What `updateMember` changes. */
export interface MemberUpdate {
  /** The new address at which peers dial the member. @defaultValue unchanged */
  address?: string | undefined
  /**
   * Replaces the member's metadata. Keys that begin with `helios.` belong to the library, and are kept unless you set
   * them to ''.
   * @defaultValue unchanged
   */
  metadata?: Readonly<Record<string, string>> | undefined
}

/**
 * Converts the update to a member, in which an empty address means "unchanged".
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function resolveUpdate(id: NodeId, changes: MemberUpdate): Member {
  const named = namedMember(id, 'updateMember')
  if (typeof changes !== 'object' || changes === null) refuse(`updateMember is given ${show(changes)}: give an object`)
  checkKeys(changes, ['address', 'metadata'], 'change of a member')
  const { address, metadata } = changes
  if (address === undefined && metadata === undefined) {
    refuse('updateMember has nothing to change: give an address or metadata')
  }
  if (address !== undefined) checkAddress(address, `updateMember: the address of '${id}'`)
  const facts = resolveMetadata(metadata, `updateMember: the metadata of '${id}'`)
  return { ...named, address: address ?? '', ...facts }
}

/**
 * Checks that every address can be dialled, as far as the transport can tell, and belongs to only one member.
 * @param held - the current configuration. Addresses already shared in it are allowed, since a new member may have
 * taken over the address of one that is gone
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkDialable(
  members: readonly Pick<Member, 'id' | 'address'>[],
  transport: Pick<Transport, 'addressProblem'>,
  held: Configuration | null = null,
): void {
  // Skip the check if the transport can't validate addresses, since such a transport may not use them at all.
  if (transport.addressProblem === undefined) return
  const owners = new Map<string, NodeId>()
  for (const { id, address } of members) {
    if (address === '') continue
    const problem = transport.addressProblem(address)
    if (problem !== null) refuse(`the address of '${id}', ${show(address)}, ${problem}`)
    if (isUnspecified(address)) continue
    const owner = owners.get(address) ?? id
    const isKnown = [owner, id].every((each) => findMember(held, each)?.address === address)
    if (owner !== id && !isKnown) {
      refuse(`'${owner}' and '${id}' have the same address, ${address}: give each of them its own`)
    }
    owners.set(address, id)
  }
}

/**
 * Whether the address is a wildcard such as `0.0.0.0:7000`, typically from a node that listens on all interfaces.
 * Dialling it reaches the caller's own machine.
 */
export function isUnspecified(address: string): boolean {
  return /^(0\.0\.0\.0|\[::\]|::|\*|):\d+$/.test(address)
}

/** Checks that the address is a non-empty string within the length limit. @throws RaftError RAFT_INVALID_OPTION */
export function checkAddress(address: unknown, what: string): asserts address is string {
  if (typeof address === 'string' && address !== '' && address.length <= MAX_ADDRESS_LENGTH) return
  refuse(`${what} is ${show(address)}: use 1 to ${MAX_ADDRESS_LENGTH} characters`)
}

/** Validates a member's metadata and returns a frozen copy. @throws RaftError RAFT_INVALID_OPTION */
function resolveMetadata(given: MemberSpec['metadata'], what: string): Pick<Member, 'metadata'> {
  if (given === undefined) return {}
  // Don't write this as `!(typeof given === 'object' && given !== null)`: the minifier of webpack 5.114 inverts that.
  if (
    typeof given !== 'object' ||
    given === null ||
    !Object.values(given).every((value) => typeof value === 'string')
  ) {
    refuse(`${what} must be an object of strings`)
  }
  const length = Object.entries(given).reduce((sum, [name, value]) => sum + name.length + value.length, 0)
  if (length > MAX_METADATA_LENGTH) {
    refuse(`${what} has ${length} characters: at most ${MAX_METADATA_LENGTH} are allowed`)
  }
  return { metadata: Object.freeze({ ...given }) }
}

/** Returns the part of the address after the last colon. */
export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1)
}
