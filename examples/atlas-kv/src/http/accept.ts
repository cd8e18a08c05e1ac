// Content negotiation by the Accept header (RFC 9110, 12.5.1).
import { parseAccept } from 'hono/utils/accept'

interface Preference {
  /** From 0, not acceptable, to 1. */
  readonly quality: number
  /** Whether the header names the type itself, not only a wildcard that covers it. */
  readonly isNamed: boolean
}

/** Returns whether the client prefers a value's raw bytes to JSON. At equal quality, a named type beats a wildcard. */
export function prefersRaw(header: string | undefined): boolean {
  const raw = preferenceFor('application/octet-stream', header)
  const json = preferenceFor('application/json', header)
  if (raw.quality !== json.quality) return raw.quality > json.quality
  return raw.quality > 0 && raw.isNamed && !json.isNamed
}

/** Returns whether the client asks for HTML by name, as browsers do. */
export function asksForHtml(header: string | undefined): boolean {
  const { quality, isNamed } = preferenceFor('text/html', header)
  return isNamed && quality > 0
}

/** The most specific media range that covers the type decides. */
function preferenceFor(type: `${string}/${string}`, header = ''): Preference {
  const ranges = parseAccept(header.toLowerCase())
  for (const name of [type, type.replace(/\/.*/, '/*'), '*/*']) {
    const range = ranges.find((each) => each.type === name)
    if (range !== undefined) return { quality: range.q, isNamed: name === type }
  }
  return { quality: 0, isNamed: false }
}
