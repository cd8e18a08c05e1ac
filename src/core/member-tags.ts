// Records what a member has reported about its program in that member's metadata, where every node can read it even while
// the member is down. The leader does so between membership changes, so that no client's change is refused or overwritten.
import { largestConfigurationBytes } from './configuration-codec.js'
import { configurationProblem } from './configuration.js'
import type { Core } from './core.js'
import { OVERFLOW_KEY, tagValue } from './tag-values.js'
import type { Configuration, Member, MemberTag } from './types.js'

/** Returns `current` with the wanted tags, or `current` itself if it has them all. Skips a tag that doesn't fit. */
export function withMemberTags({ options }: Core, current: Configuration): Configuration {
  const { memberTags, entryBytes } = options
  if (memberTags === undefined) return current
  let next = current
  for (const tag of memberTags) next = withMemberTag(next, tag, entryBytes) ?? next
  return next
}

/** Returns `current` with the tag, or `current` itself if nothing changes; null if the tag doesn't fit. */
export function withMemberTag(
  current: Configuration,
  tag: MemberTag,
  entryBytes: number = Number.POSITIVE_INFINITY,
): Configuration | null {
  const held = current.members.find(({ id }) => id === tag.id)
  if (held === undefined || tagValue(held, tag.key) === tag.value) return current
  // The application uses the key itself.
  if (tag.key === OVERFLOW_KEY && held.metadata?.[OVERFLOW_KEY]) return null
  const tagged = { ...current, members: current.members.map((each) => (each === held ? withTag(held, tag) : each)) }
  const fits = configurationProblem(tagged) === null && largestConfigurationBytes(tagged) <= entryBytes
  return fits || tag.value === '' ? tagged : null
}

function withTag({ metadata = {}, ...member }: Member, { key, value }: MemberTag): Member {
  const fields = { ...metadata, [key]: key === OVERFLOW_KEY ? '' : value }
  if (value === '') delete fields[key]
  return Object.keys(fields).length === 0 ? member : { ...member, metadata: fields }
}
