// Records what a member has reported about its program in that member's metadata, where every node can read it even while
// the member is down. The leader does so between membership changes, so that no client's change is refused or overwritten.
import { largestConfigurationBytes } from './configuration-codec.js'
import { configurationProblem } from './configuration.js'
import type { Core } from './core.js'
import type { Configuration, Member, MemberTag } from './types.js'

/** Returns `current` with the wanted tags, or `current` itself if it has them all. Skips a tag that doesn't fit. */
export function withMemberTags({ options }: Core, current: Configuration): Configuration {
  const { memberTags, entryBytes = Number.POSITIVE_INFINITY } = options
  if (memberTags === undefined) return current
  let next = current
  for (const tag of memberTags) {
    const held = next.members.find(({ id }) => id === tag.id)
    if (held === undefined || (held.metadata?.[tag.key] ?? '') === tag.value) continue
    const tagged = { ...next, members: next.members.map((each) => (each === held ? withTag(held, tag) : each)) }
    const fits = configurationProblem(tagged) === null && largestConfigurationBytes(tagged) <= entryBytes
    if (fits || tag.value === '') next = tagged
  }
  return next
}

function withTag({ metadata = {}, ...member }: Member, { key, value }: MemberTag): Member {
  const fields = { ...metadata, [key]: value }
  if (value === '') delete fields[key]
  return Object.keys(fields).length === 0 ? member : { ...member, metadata: fields }
}
