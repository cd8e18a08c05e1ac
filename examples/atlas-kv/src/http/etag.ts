// A key's ETag is the index of the entry that wrote its value. Raw bytes are a different representation from JSON, and
// RFC 9110 requires a different tag, or a cache could serve one for the other. So the raw tag has a leading zero: as a
// write condition it means the same index.
import type { LogIndex } from 'helios-raft'

interface EntityTag {
  readonly isWeak: boolean
  /** The tag without its quotation marks. */
  readonly text: string
}

const TAG_OR_OTHER = /(W\/)?"([^"]*)"|[^\s,]+/g

export function etagOf(index: LogIndex, isRaw: boolean): string {
  return isRaw ? `"0${index}"` : `"${index}"`
}

/** Parses an If-Match or If-None-Match header. Returns null if it is not a list of ETags. */
export function tagsOf(header: string): '*' | readonly EntityTag[] | null {
  if (header.trim() === '*') return '*'
  const tags: EntityTag[] = []
  for (const [, weak, text] of header.matchAll(TAG_OR_OTHER)) {
    if (text === undefined) return null
    tags.push({ isWeak: weak !== undefined, text })
  }
  return tags.length === 0 ? null : tags
}

/**
 * Returns the log indexes that the tags refer to, using strong comparison. Ignores weak tags and tags not in this
 * server's format.
 */
export function indexesOf(tags: readonly EntityTag[]): readonly LogIndex[] {
  const strong = tags.filter(({ isWeak, text }) => !isWeak && /^\d{1,16}$/.test(text))
  return [...new Set(strong.map(({ text }) => Number(text)))].filter(Number.isSafeInteger)
}

/** Returns whether an If-None-Match header matches the ETag, using weak comparison. */
export function names(header: string, etag: string): boolean {
  const tags = tagsOf(header)
  return tags === '*' || tags?.some(({ text }) => `"${text}"` === etag) === true
}
