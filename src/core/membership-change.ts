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
export function wantedMembers(current: Configuration, change: MembershipChange): Wanted {
  const { type } = change
  let { members } = current
  if (type === 'set') return sortAndValidate(change.members.map((each) => mergeMember(find(members, each.id), each)))
  for (const requested of change.members) {
    const result = changeOneMember(members, type, requested)
    if ('problem' in result) return result
    members = result.members
  }
  const voters = votersOf(current.members)
  if (voters.length > 0 && votersOf(members).length === 0) {
    const names = voters.map((id) => `'${id}'`).join(', ')
    const are = voters.length === 1 ? 'is the last voter' : 'are the last voters'
    return { problem: `${names} ${are}: add another one first` }
  }
  return sortAndValidate(members)
}

/** Returns `members` after a change to one of them, unsorted. */
function changeOneMember(
  members: readonly Member[],
  type: Exclude<MembershipChange['type'], 'set'>,
  requested: Member,
): Wanted {
  const existing = find(members, requested.id)
  const others = members.filter(({ id }) => id !== requested.id)
  if (type === 'remove') return { members: others }
  if (type === 'add') {
    const problem = existing === null ? null : problemOfAddingAgain(existing, requested)
    return problem === null ? { members: [...others, mergeMember(existing, requested)] } : { problem }
  }
  if (existing === null) {
    return { problem: `'${requested.id}' is not a member: add it first, or name one of ${idsOf(members)}` }
  }
  if (type === 'update') {
    const update = { ...requested, address: requested.address || existing.address, suffrage: existing.suffrage }
    return { members: [...others, mergeMember(existing, update)] }
  }
  return { members: [...others, { ...existing, suffrage: type === 'promote' ? 'voter' : 'learner' }] }
}

/** Adding a member again is allowed, so that a retry succeeds, but it must not move or demote the member. */
function problemOfAddingAgain({ id, address, suffrage }: Member, requested: Member): string | null {
  if (requested.address !== address) {
    return `'${id}' is already a member at ${address}: change its address with updateMember, or remove it`
  }
  if (suffrage === 'voter' && requested.suffrage === 'learner') return `'${id}' is already a voter: demote it`
  return null
}

/**
 * Merges a requested member into the existing one. Keeps the library-managed fields, and the old metadata if none is
 * given.
 */
function mergeMember(existing: Member | null, requested: Member): Member {
  const { storeId: _storeId, addedAt: _addedAt, metadata, ...own } = requested
  const metadataFields = metadata === undefined ? existing?.metadata : withReservedKeys(metadata, existing?.metadata)
  return {
    ...own,
    ...(metadataFields === undefined ? {} : { metadata: metadataFields }),
    ...(existing?.storeId === undefined ? {} : { storeId: existing.storeId }),
    ...(existing?.addedAt === undefined ? {} : { addedAt: existing.addedAt }),
  }
}

/**
 * Replaces metadata but keeps the tags, which belong to the library and are unknown to the application. An empty value
 * removes a `helios.` key.
 */
function withReservedKeys(given: NonNullable<Member['metadata']>, old: Member['metadata'] = {}): Member['metadata'] {
  const all = { ...old, ...given }
  for (const [name, text] of Object.entries(all)) {
    // This tag has no prefix, and its value is always empty.
    if (name === OVERFLOW_KEY && text === '') continue
    const isReserved = name.startsWith('helios.')
    if (isReserved && text === '') delete all[name]
    if (!isReserved && !Object.keys(given).includes(name)) delete all[name]
  }
  return all
}

function sortAndValidate(unsorted: readonly Member[]): Wanted {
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
    const existing = find(current.members, member.id)
    // Record the index of the entry that adds a new member, which identifies its replication session. Members without
    // `addedAt` count as added at index 0.
    if (existing === null) return { ...member, addedAt: index }
    // `member.metadata` already includes the old metadata. Merging the old metadata in again would restore a key that
    // the membership change removes.
    return mergeMember({ ...existing, metadata: member.metadata ?? existing.metadata }, member)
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
