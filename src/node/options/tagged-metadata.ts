// Writes member tags into a member's metadata, and strips them from it. The node itself only reads them.
import { OVERFLOW_KEY } from '../../core/tag-values.js'
import type { Member } from '../../core/types.js'
import { hasOverflowed, LIST_TAGS, type MemberTags, STORED_LEADERSHIP, TAG_NAMES, tagsOf } from './member-tags.js'

/**
 * Returns `metadata` with its tags replaced by these. Removed tags are set to an empty string, because omitted ones
 * would be kept.
 */
export function withTags(tags: MemberTags, metadata: Member['metadata'] = {}): Readonly<Record<string, string>> {
  const stored = storedFormOf(tags)
  const own = TAG_NAMES.map((name) => [`helios.${name}`, String(stored[name] ?? '')] as const)
  return { ...metadata, ...Object.fromEntries(own.filter(([name, text]) => text !== '' || name in metadata)) }
}

/** Returns only the application's own metadata. */
export function withoutTags(member: Member): Readonly<Record<string, string>> {
  const tags = [
    ...Object.values(LIST_TAGS),
    ...(tagsOf(member) === null ? [] : TAG_NAMES.map((name) => `helios.${name}`)),
  ]
  if (hasOverflowed(member)) tags.push(OVERFLOW_KEY)
  return Object.fromEntries(Object.entries(member.metadata ?? {}).filter(([name]) => !tags.includes(name)))
}

export function hasTags(member: Member, tags: MemberTags): boolean {
  const held = tagsOf(member)
  if (held === null) return false
  const current = storedFormOf(held)
  const wanted = storedFormOf(tags)
  return TAG_NAMES.every((name) => current[name] === wanted[name])
}

function storedFormOf(tags: MemberTags): Record<(typeof TAG_NAMES)[number], string | number | boolean | undefined> {
  const { votes, zone, states, members, voters, leadership, shrinkOnClose: shrinks } = tags
  return { votes, zone, states, members, shrinks, voters, leads: leadership && STORED_LEADERSHIP[leadership] }
}
