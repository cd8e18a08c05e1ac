// How the library's tags are read from a member's metadata.
import type { Member } from './types.js'

/**
 * The key of a tag that is only present or absent. It is stored with an empty value, so that it fits even into full
 * metadata, whose limit no release can raise.
 */
export const OVERFLOW_KEY = ''
/** The value of a present `OVERFLOW_KEY` tag. */
export const OVERFLOWED = 'overflowed'

/** Returns the value of a member's tag; empty if it has none. */
export function tagValue(member: Pick<Member, 'metadata'> | null, key: string): string {
  const stored = member?.metadata?.[key]
  if (key !== OVERFLOW_KEY) return stored ?? ''
  return stored === '' ? OVERFLOWED : ''
}
