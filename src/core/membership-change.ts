// How a membership change alters a configuration (§6, thesis §4.3), as pure functions: which members are wanted, and how many voters
// differ, which decides whether joint consensus is needed. When to take a step is decided elsewhere.
import { configurationProblem } from './configuration.js'
import type { Configuration, LogIndex, Member, NodeId } from './types.js'

/**
 * The change that a client wants. `add`: these members as well, with their suffrage. `update`: a new address, unless empty, and new
 * metadata, unless undefined. `promote`, `demote`, `remove`: only the ids count. `set`: these members and nobody else. Requesting the
 * current state changes nothing.
 */
export interface MembershipChange {
  readonly type: 'add' | 'update' | 'promote' | 'demote' | 'remove' | 'set'
  /** At least one. */
  readonly members: readonly Member[]
}

/** The members that a change asks for, or a description of why it is impossible. */
type Wanted = { readonly members: readonly Member[] } | { readonly problem: string }

/** The members of `current`, which is not joint, after `change`. */
export function wantedMembers(current: Configuration, { type, members: asked }: MembershipChange): Wanted {
  if (type === 'set') return checked(asked.map((member) => merged(find(current.members, member.id), member)))
  let members = current.members
  for (const member of asked) {
    const held = find(members, member.id)
    const changed = applied(type, held, member)
    if (changed === undefined)
      return { problem: `'${member.id}' is not a member: add it first, or name one of ${idsOf(members)}` }
    if (typeof changed === 'string') return { problem: changed }
    members = members.filter(({ id }) => id !== member.id)
    if (changed !== null) members = [...members, changed]
  }
  const voters = votersOf(current.members)
  if (voters.length > 0 && votersOf(members).length === 0) {
    const [names, are] = [
      voters.map((id) => `'${id}'`).join(', '),
      voters.length === 1 ? 'is the last voter' : 'are the last voters',
    ]
    return { problem: `${names} ${are}: add another one first` }
  }
  return checked(members)
}

/** One member after the change: null if it is removed, a string if something is wrong, undefined if there is no such member. */
function applied(
  type: MembershipChange['type'],
  held: Member | null,
  asked: Member,
): Member | null | string | undefined {
  if (type === 'remove') return null
  if (type === 'add') return held === null ? merged(null, asked) : added(held, asked)
  if (held === null) return undefined
  if (type === 'update')
    return merged(held, { ...asked, address: asked.address || held.address, suffrage: held.suffrage })
  return { ...held, suffrage: type === 'promote' ? 'voter' : 'learner' }
}

function added(held: Member, asked: Member): Member | string {
  const { id, suffrage } = held
  if (asked.address !== held.address) return `'${id}' is already a member at ${held.address}: update or remove it`
  if (suffrage === 'voter' && asked.suffrage === 'learner') return `'${id}' is already a voter: demote it`
  return merged(held, asked)
}

/** Keeps the fields that the library has set, and the old metadata if none is given. */
function merged(held: Member | null, asked: Member): Member {
  const { storeId: _storeId, addedAt: _addedAt, metadata, ...own } = asked
  const facts = metadata === undefined ? held?.metadata : withOwnNames(metadata, held?.metadata)
  return {
    ...own,
    ...(facts === undefined ? {} : { metadata: facts }),
    ...(held?.storeId === undefined ? {} : { storeId: held.storeId }),
    ...(held?.addedAt === undefined ? {} : { addedAt: held.addedAt }),
  }
}

/** Names that begin with `helios.` belong to the library, and a program that replaces its metadata knows nothing about them. '' removes one. */
function withOwnNames(given: NonNullable<Member['metadata']>, held: Member['metadata'] = {}): Member['metadata'] {
  const all = { ...held, ...given }
  for (const [name, text] of Object.entries(all)) {
    if (name.startsWith('helios.') ? text === '' : !Object.keys(given).includes(name)) delete all[name]
  }
  return all
}

function checked(unsorted: readonly Member[]): Wanted {
  const members = unsorted.toSorted((a, b) => (a.id < b.id ? -1 : 1))
  const problem = configurationProblem({ members, votersOutgoing: [] })
  return problem === null ? { members } : { problem }
}

/** Whether both lists describe the same members identically. Fields that the library sets are not compared. */
export function isSameMembers(one: readonly Member[], other: readonly Member[]): boolean {
  return one.length === other.length && one.every((member) => isSame(member, find(other, member.id)))
}

function isSame(one: Member, other: Member | null): boolean {
  if (other === null || one.address !== other.address || one.suffrage !== other.suffrage) return false
  const [facts, others] = [Object.entries(one.metadata ?? {}), new Map(Object.entries(other.metadata ?? {}))]
  return facts.length === others.size && facts.every(([name, value]) => others.get(name) === value)
}

function idsOf(members: readonly Member[]): string {
  return members.map(({ id }) => id).join(', ')
}

/** The ids of the voters among `members`. */
export function votersOf(members: readonly Member[]): readonly NodeId[] {
  return members.filter(({ suffrage }) => suffrage === 'voter').map(({ id }) => id)
}

/** The voters of `to` that are not voters in `from`. */
export function joiningVoters(from: readonly Member[], to: readonly Member[]): readonly NodeId[] {
  const before = new Set(votersOf(from))
  return votersOf(to).filter((id) => !before.has(id))
}

/** `current` with all future voters that aren't members yet, added as learners (thesis §4.2.1); null if there are none. */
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

/** The next configuration on the way from `current` to `wanted`: the final one, or a joint one with the voters of both. */
export function nextConfiguration(
  current: Configuration,
  { wanted, index, isJoint }: { wanted: readonly Member[]; index: LogIndex; isJoint: boolean },
): Configuration {
  const members = wanted.map((member): Member => {
    const held = find(current.members, member.id)
    // A new member's replication session begins with this entry. A member without `addedAt` has been there from 0 on.
    if (held === null) return { ...member, addedAt: index }
    // Its metadata is already merged. Merging it again would bring back a name that the change removes.
    return merged({ ...held, metadata: member.metadata ?? held.metadata }, member)
  })
  return { members, votersOutgoing: isJoint ? current.members.filter(({ suffrage }) => suffrage === 'voter') : [] }
}

/** `current` with the store ids that `storeOf` knows of members that had none; `current` itself if there are no such members. */
export function withStores(current: Configuration, storeOf: (member: Member) => string | undefined): Configuration {
  const isNew = (member: Member): boolean => member.storeId === undefined && storeOf(member) !== undefined
  if (!current.members.some(isNew)) return current
  const members = current.members.map((member) => (isNew(member) ? { ...member, storeId: storeOf(member) } : member))
  return { ...current, members }
}

/** How many voters differ: majorities of configurations that differ by one voter always overlap (thesis §4.1). */
export function votersThatDiffer(one: readonly Member[], other: readonly Member[]): number {
  return joiningVoters(one, other).length + joiningVoters(other, one).length
}

function find(members: readonly Member[], id: NodeId): Member | null {
  return members.find((member) => member.id === id) ?? null
}
