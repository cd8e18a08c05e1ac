// Redis's glob patterns for KEYS, SCAN and CONFIG GET: `*`, `?`, `[a-z]`, `[^a]`, and a backslash to escape a
// character. Matching is linear in the key length for each star.
import type { ByteString } from './byte-string.js'

/** One pattern element: a predicate on a character code, or `star` for any sequence of characters. */
type Part = 'star' | ((code: number) => boolean)

export interface GlobPattern {
  matches(key: ByteString): boolean
  /** Returns the cost of matching the key, in addition to the one step that every key costs. */
  stepsFor(key: ByteString): number
}

/** Number of character comparisons (key length × pattern length) that count as one step. */
const STEP_CHARACTERS = 256

export function globPattern(pattern: ByteString): GlobPattern {
  if (pattern === '*') return { matches: () => true, stepsFor: () => 0 }
  const parts: Part[] = []
  for (let at = 0; at < pattern.length;) {
    const { part, next } = partAt(pattern, at)
    if (part !== 'star' || parts.at(-1) !== 'star') parts.push(part)
    at = next
  }
  // Redis matches the empty key with '*' only, not with '**'.
  return {
    matches: (key) => (key === '' ? pattern === '' : matches(parts, key)),
    stepsFor: (key) => Math.floor((key.length * pattern.length) / STEP_CHARACTERS),
  }
}

function partAt(pattern: ByteString, at: number): { readonly part: Part; readonly next: number } {
  const character = pattern[at]
  if (character === '*') return { part: 'star', next: at + 1 }
  if (character === '?') return { part: () => true, next: at + 1 }
  if (character === '[') return classAt(pattern, at + 1)
  const isEscape = character === '\\' && at + 1 < pattern.length
  const wanted = pattern.charCodeAt(isEscape ? at + 1 : at)
  return { part: (code) => code === wanted, next: at + (isEscape ? 2 : 1) }
}

/** Parses a character class. An unclosed class extends to the end of the pattern. */
function classAt(pattern: ByteString, from: number): { readonly part: Part; readonly next: number } {
  const isNegative = pattern[from] === '^'
  const ranges: (readonly [first: number, last: number])[] = []
  let at = isNegative ? from + 1 : from
  while (at < pattern.length && pattern[at] !== ']') {
    if (pattern[at] === '\\' && at + 1 < pattern.length) at += 1
    else if (pattern[at + 1] === '-' && at + 2 < pattern.length) {
      const ends = [pattern.charCodeAt(at), pattern.charCodeAt(at + 2)]
      ranges.push([Math.min(...ends), Math.max(...ends)])
      at += 3
      continue
    }
    ranges.push([pattern.charCodeAt(at), pattern.charCodeAt(at)])
    at += 1
  }
  const part = (code: number): boolean => ranges.some(([first, last]) => code >= first && code <= last) !== isNegative
  return { part, next: at + 1 }
}

function matches(parts: readonly Part[], key: ByteString): boolean {
  let at = 0
  let within = 0
  let star = -1
  let resume = 0
  while (at < key.length) {
    const part = parts[within]
    if (part === 'star') {
      star = within++
      resume = at
    } else if (part?.(key.charCodeAt(at)) === true) {
      within += 1
      at += 1
    } else if (star >= 0) {
      within = star + 1
      at = ++resume
    } else {
      return false
    }
  }
  while (parts[within] === 'star') within += 1
  return within === parts.length
}
