// What a process declares about itself in its member's metadata, where every leader can find it, even while the process is away. A member
// without marks runs an older release or was added by hand: it is given no vote, and never forgotten.
import type { Member } from '../../core/types.js'

export interface MemberTags {
  /** `diskless` never votes either, and never comes back. */
  readonly votes: 'may' | 'never' | 'diskless'
  /** Its failure domain. */
  readonly zone?: string | undefined
  readonly leads?: 'rather' | 'seldom' | undefined
  /** The option `voters`, if it was given. */
  readonly voters?: number | undefined
  /** The names in the option `states`, for people to read, if it has any. */
  readonly states?: string | undefined
}

const NAMES = ['votes', 'zone', 'leads', 'voters', 'states'] as const

/** Null if it has none. Unknown values from a later release are treated as the least demanding ones. */
export function tagsOf(member: Pick<Member, 'metadata'> | null | undefined): MemberTags | null {
  const [votes, zone, leads, voters, states] = NAMES.map((name) => member?.metadata?.[`helios.${name}`] || undefined)
  if (votes === undefined) return null
  return {
    votes: votes === 'may' || votes === 'diskless' ? votes : 'never',
    zone,
    leads: leads === 'rather' || leads === 'seldom' ? leads : undefined,
    voters: voters === undefined ? undefined : Number(voters),
    states,
  }
}

/** `metadata` with these marks in place of its own. An empty string removes a mark; an omitted one would be kept. */
export function withTags(tags: MemberTags, metadata: Member['metadata'] = {}): Readonly<Record<string, string>> {
  const own = NAMES.map((name) => [`helios.${name}`, String(tags[name] ?? '')] as const)
  return { ...metadata, ...Object.fromEntries(own.filter(([name, text]) => text !== '' || name in metadata)) }
}

/** What the application has put into the metadata. */
export function withoutTags(member: Member): Readonly<Record<string, string>> {
  const tags = tagsOf(member) === null ? [] : NAMES.map((name) => `helios.${name}`)
  return Object.fromEntries(Object.entries(member.metadata ?? {}).filter(([name]) => !tags.includes(name)))
}

export function hasTags(member: Member, tags: MemberTags): boolean {
  const held = tagsOf(member)
  return NAMES.every((name) => held?.[name] === tags[name])
}
