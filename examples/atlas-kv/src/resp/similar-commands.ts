// Skips commands that are rejected for the same reason as the previous one. At ten times the server's capacity there
// are ten rejections per served command, so a rejection must cost a fraction of a write: nothing is allocated, and each
// byte is read at most once. Handles only complete commands in their simplest form, and leaves anything else to the
// parser.

import { INLINE_BYTES } from './limits.js'

const LF = 10
const CR = 13
const SPACE = 32
const STAR = 42
const DOLLAR = 36
const ZERO = 48
const NINE = 57
/** Maximum number of digits in a length. */
const MAX_DIGITS = 9

export interface SimilarCommands {
  readonly count: number
  /** Offset of the first command that was not skipped. */
  readonly end: number
}

/**
 * Counts the consecutive commands, starting at `at`, that have the same argument count and the same name
 * (case-sensitive) as the command at `first`.
 * @param last - the highest offset at which a counted command may begin
 */
export function countSimilarCommands(
  input: Buffer,
  { first, at, last }: { first: number; at: number; last: number },
): SimilarCommands {
  const isArray = input[first] === STAR
  const headBytes = (isArray ? endOfName(input, first) : input.indexOf(SPACE, first) + 1) - first
  let count = 0
  let end = at
  while (headBytes > 0 && end <= last && hasSameBytes(input, { first, at: end, length: headBytes })) {
    const next = isArray ? endOfArray(input, end) : input.indexOf(LF, end) + 1
    if (next <= 0 || (!isArray && next - end > INLINE_BYTES)) break
    count += 1
    end = next
  }
  return { count, end }
}

function hasSameBytes(input: Buffer, { first, at, length }: { first: number; at: number; length: number }): boolean {
  if (at + length > input.length) return false
  for (let i = 0; i < length; i++) if (input[first + i] !== input[at + i]) return false
  return true
}

function endOfName(input: Buffer, at: number): number {
  const name = endOfLine(input, at)
  return name < 0 ? -1 : endOfBulk(input, name)
}

function endOfArray(input: Buffer, at: number): number {
  let end = endOfLine(input, at)
  for (let left = lengthAt(input, at); left > 0 && end >= 0; left--) end = endOfBulk(input, end)
  return end
}

/** Returns the offset after a bulk string, or -1 if it is incomplete or not in canonical form. */
function endOfBulk(input: Buffer, at: number): number {
  if (input[at] !== DOLLAR) return -1
  const length = lengthAt(input, at)
  const start = endOfLine(input, at)
  if (length < 0 || start < 0) return -1
  const end = start + length
  return input[end] === CR && input[end + 1] === LF ? end + 2 : -1
}

/** Parses the length after the type byte. Returns -1 if it is not in canonical form. */
function lengthAt(input: Buffer, at: number): number {
  let length = 0
  let digit = at + 1
  for (; isDigit(input[digit]); digit++) length = 10 * length + (input[digit] ?? 0) - ZERO
  const digits = digit - at - 1
  return digits === 0 || digits > MAX_DIGITS || (digits > 1 && input[at + 1] === ZERO) ? -1 : length
}

/** Returns the offset after a number and its CRLF, or -1 if the line contains anything else. */
function endOfLine(input: Buffer, at: number): number {
  let end = at + 1
  while (isDigit(input[end])) end += 1
  return input[end] === CR && input[end + 1] === LF ? end + 2 : -1
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= ZERO && byte <= NINE
}
