// Skips commands that are refused for the same reason as the previous one. At ten times the server's capacity there are ten refusals per
// answer, so a refusal must cost a fraction of a write: no allocations, and each byte is read at most once. It handles only complete
// commands in their simplest form. At any other it stops and lets the parser read it.

import { INLINE_BYTES } from './limits.js'

const [LF, CR, SPACE, STAR, DOLLAR, ZERO, NINE] = [10, 13, 32, 42, 36, 48, 57]
/** Digits of a length. */
const MOST_DIGITS = 9

export interface Alike {
  readonly count: number
  /** Where the next command begins. */
  readonly end: number
}

/**
 * Counts the commands from `at` on that have as many arguments and the same name as the one at `first`, in the same letters.
 * @param last - where the last of them may begin
 */
export function commandsAlike(input: Buffer, { first, at, last }: { first: number; at: number; last: number }): Alike {
  const isArray = input[first] === STAR
  const headBytes = (isArray ? endOfName(input, first) : input.indexOf(SPACE, first) + 1) - first
  let [count, end] = [0, at]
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

/** -1 if the bulk string isn't whole and plain. */
function endOfBulk(input: Buffer, at: number): number {
  if (input[at] !== DOLLAR) return -1
  const [length, start] = [lengthAt(input, at), endOfLine(input, at)]
  if (length < 0 || start < 0) return -1
  const end = start + length
  return input[end] === CR && input[end + 1] === LF ? end + 2 : -1
}

/** The number after the type byte; -1 if it isn't plain. */
function lengthAt(input: Buffer, at: number): number {
  let length = 0
  let digit = at + 1
  for (; isDigit(input[digit]); digit++) length = 10 * length + (input[digit] ?? 0) - ZERO
  const digits = digit - at - 1
  return digits === 0 || digits > MOST_DIGITS || (digits > 1 && input[at + 1] === ZERO) ? -1 : length
}

/** The position after the number and its line ending; -1 if there is anything else. */
function endOfLine(input: Buffer, at: number): number {
  let end = at + 1
  while (isDigit(input[end])) end += 1
  return input[end] === CR && input[end + 1] === LF ? end + 2 : -1
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= ZERO && byte <= NINE
}
