// Pure functions that apply a membership change to a configuration (§6, thesis §4.3). They compute the target members
// and the number of voters that differ, which decides whether joint consensus is needed. `membership.ts` decides when
// to take each step.
import { configurationProblem } from './configuration.js'
import { OVERFLOW_KEY } from './tag-values.js'
import type { Configuration, LogIndex, Member, NodeId } from './types.js'

/**
 * A requested membership change. `add`: adds these members with their suffrage. `update`: sets the address, unless
 * empty, and the metadata, unless undefined. `promote`, `demote`, `remove`: use only the ids. `set`: replaces the whole
 * member list. Requesting the current state is a no-op.
 */
export interface MembershipChange {
  readonly type: 'add' | 'update' | 'promote' | 'demote' | 'remove' | 'set'
  /** The affected members; at least one. */
  readonly members: readonly Member[]
}

/** The member list that results from a membership change, or a description of why the change is invalid. */
type Wanted = { readonly members: readonly Member[] } | { readonly problem: string }

/** Returns the members that result from applying `change` to `current`, which must not be joint. */
export function wantedMembers(current: Configuration, { type, members: asked }: MembershipChange): Wanted {
  if (type === 'set') return checked(asked.map((member) => merged(find(current.members, member.id), member)))
  let members = current.members
  for (const member of asked) {
    const held = find(members, member.id)
    const changed = applied(type, held, member)
    if (changed === undefined) {
      return { problem: `'${member.id}' is not a member: add it first, or name one of ${idsOf(members)}` }
    }
    if (typeof changed === 'string') return { problem: changed }
    members = members.filter(({ id }) => id !== member.id)
    if (changed !== null) members = [...members, changed]
  }
  const voters = votersOf(current.members)
  if (voters.length > 0 && votersOf(members).length === 0) {
    const names = voters.map((id) => `'${id}'`).join(', ')
    const are = voters.length === 1 ? 'is the last voter' : 'are the last voters'
    return { problem: `${names} ${are}: add another one first` }
  }
  return checked(members)
}

/**
 * Applies a membership change to one member and returns the updated member. Returns null if the member is removed, a
 * description of the problem if the change is invalid, and undefined if there is no such member.
 */
function applied(
  type: MembershipChange['type'],
  held: Member | null,
  asked: Member,
): Member | null | string | undefined {
  if (type === 'remove') return null
  if (type === 'add') return held === null ? merged(null, asked) : added(held, asked)
  if (held === null) return undefined
  if (type === 'update') {
    return merged(held, { ...asked, address: asked.address || held.address, suffrage: held.suffrage })
  }
  return { ...held, suffrage: type === 'promote' ? 'voter' : 'learner' }
}

function added(held: Member, asked: Member): Member | string {
  const { id, suffrage } = held
  if (asked.address !== held.address) {
    return `'${id}' is already a member at ${held.address}: change its address with updateMember, or remove it`
  }
  if (suffrage === 'voter' && asked.suffrage === 'learner') return `'${id}' is already a voter: demote it`
  return merged(held, asked)
}

/**
 * Merges a requested member into the existing one. Keeps the library-managed fields, and the old metadata if none is
 * given.
 */
function merged(held: Member | null, asked: Member): Member {
  const { storeId: _storeId, addedAt: _addedAt, metadata, ...own } = asked
  const metadataFields = metadata === undefined ? held?.metadata : withReservedKeys(metadata, held?.metadata)
  return {
    ...own,
    ...(metadataFields === undefined ? {} : { metadata: metadataFields }),
    ...(held?.storeId === undefined ? {} : { storeId: held.storeId }),
    ...(held?.addedAt === undefined ? {} : { addedAt: held.addedAt }),
  }
}

/**
 * Replaces metadata but keeps the tags, which belong to the library and are unknown to the application. An empty value
 * removes a `helios.` key.
 */
function withReservedKeys(given: NonNullable<Member['metadata']>, held: Member['metadata'] = {}): Member['metadata'] {
  const all = { ...held, ...given }
  for (const [name, text] of Object.entries(all)) {
    if (name === OVERFLOW_KEY && text === '') continue
    if (name.startsWith('helios.') ? text === '' : !Object.keys(given).includes(name)) delete all[name]
  }
  return all
}

function checked(unsorted: readonly Member[]): Wanted {
  const members = unsorted.toSorted((a, b) => (a.id < b.id ? -1 : 1))
  const problem = configurationProblem({ members, votersOutgoing: [] })
  return problem === null ? { members } : { problem }
}

/** Returns whether both lists describe the same members, ignoring library-managed fields. */
export function isSameMembers(one: readonly Member[], other: readonly Member[]): boolean {
  return one.length === other.length && one.every((member) => isSame(member, find(other, member.id)))
}

/** Whether `members` are those of a bootstrap list. Metadata is ignored, because the leader adds to it by itself. */
export function hasInitialMembers(members: readonly Member[], list: readonly Member[]): boolean {
  const bare = (each: readonly Member[]): Member[] => each.map((member) => ({ ...member, metadata: {} }))
  return isSameMembers(bare(members), bare(list))
}

function isSame(one: Member, other: Member | null): boolean {
  if (other === null || one.address !== other.address || one.suffrage !== other.suffrage) return false
  const metadataFields = Object.entries(one.metadata ?? {})
  const others = new Map(Object.entries(other.metadata ?? {}))
  return metadataFields.length === others.size && metadataFields.every(([name, value]) => others.get(name) === value)
}

function idsOf(members: readonly Member[]): string {
  return members.map(({ id }) => id).join(', ')
}

/** Returns the ids of the voters among `members`. */
export function votersOf(members: readonly Member[]): readonly NodeId[] {
  return members.filter(({ suffrage }) => suffrage === 'voter').map(({ id }) => id)
}

/** Returns the ids of the voters in `to` that are not voters in `from`. */
export function joiningVoters(from: readonly Member[], to: readonly Member[]): readonly NodeId[] {
  const before = new Set(votersOf(from))
  return votersOf(to).filter((id) => !before.has(id))
}

/**
 * Returns `current` with every future voter that is not yet a member added as a learner (thesis §4.2.1), or null if
 * there are none.
 */
export function withNewLearners(
  current: Configuration,
  wanted: readonly Member[],
  index: LogIndex,
): Configuration | null {
  const isNew = ({ id, suffrage }: Member) => suffrage === 'voter' && find(current.members, id) === null
  const learners = wanted.filter(isNew).map((member): Member => ({ ...member, suffrage: 'learner', addedAt: index }))
  if (learners.length === 0) return null
  const members = [...current.members, ...learners].sort((a, b) => (a.id < b.id ? -1 : 1))
  return { members, votersOutgoing: [] }
}

/**
 * Returns the next configuration from `current` towards `wanted`: the final one, or a joint one with the voters of
 * both.
 */
export function nextConfiguration(
  current: Configuration,
  { wanted, index, isJoint }: { wanted: readonly Member[]; index: LogIndex; isJoint: boolean },
): Configuration {
  const members = wanted.map((member): Member => {
    const held = find(current.members, member.id)
    // Record the index of the entry that adds a new member, which identifies its replication session. Members without
    // `addedAt` count as added at index 0.
    if (held === null) return { ...member, addedAt: index }
    // `member.metadata` already includes the old metadata. Merging the old metadata in again would restore a key that
    // the membership change removes.
    return merged({ ...held, metadata: member.metadata ?? held.metadata }, member)
  })
  return { members, votersOutgoing: isJoint ? current.members.filter(({ suffrage }) => suffrage === 'voter') : [] }
}

/**
 * Returns `current` with missing store ids filled in from `storeOf`, or `current` itself if there are none to fill in.
 */
export function withStores(current: Configuration, storeOf: (member: Member) => string | undefined): Configuration {
  const isNew = (member: Member): boolean => member.storeId === undefined && storeOf(member) !== undefined
  if (!current.members.some(isNew)) return current
  const members = current.members.map((member) => (isNew(member) ? { ...member, storeId: storeOf(member) } : member))
  return { ...current, members }
}

/**
 * Returns the number of voters that differ. Majorities of configurations that differ by one voter always overlap
 * (thesis §4.1).
 */
export function votersThatDiffer(one: readonly Member[], other: readonly Member[]): number {
  return joiningVoters(one, other).length + joiningVoters(other, one).length
}

function find(members: readonly Member[], id: NodeId): Member | null {
  return members.find((member) => member.id === id) ?? null
}
