// Member tags: the properties that a process declares in its member metadata, where every leader can read them even
// while the process is down. A member without tags was added by hand, or comes from a stored configuration that lacks
// them, so autopilot never promotes or removes it.
import type { SupportReport } from '../../core/messages.js'
import { OVERFLOW_KEY, OVERFLOWED, tagValue } from '../../core/tag-values.js'
import type { Member } from '../../core/types.js'

export interface MemberTags {
  /** Whether the member may become a voter. A `diskless` member never votes, and never returns after it exits. */
  readonly votes: 'may' | 'never' | 'diskless'
  /** The member's failure domain. */
  readonly zone?: string | undefined
  readonly leadership?: 'prefer' | 'avoid' | undefined
  /** The option `voters`, if it was given. */
  readonly voters?: number | undefined
  /**
   * The number of ids in the option `members`. Recorded only if the option lists more than three ids, or exactly two
   * including this member's.
   */
  readonly members?: number | undefined
  /** Whether the member was started with the option `shrinkOnClose`. */
  readonly shrinkOnClose?: true | undefined
  /** The names in the `states` option, if any. For display only. */
  readonly states?: string | undefined
}

/**
 * The metadata keys of the member tags, without their `helios.` prefix. Every release reads these keys and the values
 * below, so they must not change.
 */
export const TAG_NAMES = ['votes', 'zone', 'leads', 'voters', 'states', 'members', 'shrinks'] as const
/** The lists in which a member reports what its program has. */
export const LISTS = ['withoutCommands', 'parts'] as const
export type Lists = Pick<SupportReport, (typeof LISTS)[number]>
/**
 * The metadata key under which the leader records each list. `parts` is recorded where the combined version doesn't
 * show which members have a part.
 */
export const LIST_TAGS: Lists = { withoutCommands: 'helios.noCommands', parts: 'helios.parts' }
export const STORED_LEADERSHIP = { prefer: 'rather', avoid: 'seldom' } as const
/** A value of the `voters` tag that a sole voter may have stored. It means that the option isn't set. */
const VOTERS_UNSET = '01'

/**
 * Parses the tags in a member's metadata; null if it has none. Unknown values from a later release get conservative
 * defaults: never vote, and no leadership preference.
 */
export function tagsOf(member: Pick<Member, 'metadata'> | null | undefined): MemberTags | null {
  const [votes, zone, leads, voters, states, members, shrinks] = TAG_NAMES.map(
    (name) => member?.metadata?.[`helios.${name}`] || undefined,
  )
  if (votes === undefined) return null
  return {
    votes: votes === 'may' || votes === 'diskless' ? votes : 'never',
    zone,
    leadership: leads === STORED_LEADERSHIP.prefer ? 'prefer' : leads === STORED_LEADERSHIP.avoid ? 'avoid' : undefined,
    voters: voters === undefined || voters === VOTERS_UNSET ? undefined : Number(voters),
    members: members === undefined ? undefined : Number(members),
    shrinkOnClose: shrinks === 'true' || undefined,
    states,
  }
}

export function hasOverflowed(member: Member | null): boolean {
  return tagValue(member, OVERFLOW_KEY) === OVERFLOWED
}
