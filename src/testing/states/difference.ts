// Describes how two values differ, by naming the smallest differing part as it is written in the user's program.
import { inspect, isDeepStrictEqual } from 'node:util'
import { isBytes, isMap, oneLine } from '../../base/values.js'
import { isAlike, isNothing, partsOf } from './own-state.js'

/** Maximum length of a printed value. */
const MAX_PRINTED = 120

/** How many characters before the first difference are printed, if the values are too long to print in full. */
const CONTEXT_LENGTH = 40

/** Maximum depth to which nested values are searched for the part that differs. */
const MAX_DEPTH = 8

const ONE_LINE = { breakLength: Number.POSITIVE_INFINITY, compact: true } as const
const IN_FULL = { ...ONE_LINE, depth: 32, maxArrayLength: null, maxStringLength: null } as const

/** Formats two values as a phrase, such as `was 7 and is 0`. */
export type Contrast = (one: string, other: string) => string

export type Pair<T = unknown> = readonly [T, T]

/** Describes the difference, or returns null if the values are equivalent or can't be compared. */
export function differenceOf(name: string, values: Pair, contrast: Contrast): string | null {
  if (isAlike(...values)) return null
  const part = smallestPart(name, values, isAlike, isNothing)
  const [one, other] = printPair(part.values)
  const [isEmpty, isOtherEmpty] = part.values.map(isEmptyObject)
  return `\`${part.name}\` ${contrast(isEmpty ? 'empty' : one, isOtherEmpty ? 'empty' : other)}`
}

/** Describes the difference between two values that are known to differ, if only in the order of their keys. */
export function exactDifferenceOf(name: string, values: Pair, contrast: Contrast): string {
  const part = smallestPart(name, values, isEqualInOrder, () => false)
  return `\`${part.name}\` ${contrast(...printPair(part.values))}`
}

/** Returns whether two values are deeply equal, and their objects, maps and sets also have the same order. */
export function isEqualInOrder(one: unknown, other: unknown): boolean {
  return isDeepStrictEqual(one, other) && inspect(one, IN_FULL) === inspect(other, IN_FULL)
}

/** Describes how two values of the option `digest` differ, or returns null if the states count as equal. */
export function digestDifferenceOf(digests: Pair, contrast: Contrast): string | null {
  return isDeepStrictEqual(...digests) ? null : exactDifferenceOf('digest', digests, contrast)
}

/** Formats a value in full, whatever the order of its keys. Unlike a view of the state, the text can be compared later. */
export function printSorted(value: unknown): string {
  return inspect(value, { ...IN_FULL, sorted: true })
}

/** Formats a value on one line. */
export function print(value: unknown): string {
  return excerpt(oneLine(inspect(value, { ...ONE_LINE, depth: 3, maxArrayLength: 8 })), 0)
}

/** Formats bytes on one line, as text if they are printable. */
export function printBytes(bytes: Uint8Array): string {
  return excerpt(fullTextOf(bytes), 0)
}

/**
 * Formats two different values, each on one line. Long values are cut around their first difference, so the two texts
 * always differ.
 */
export function printPair(values: Pair): [string, string] {
  const one = fullTextOf(values[0])
  const other = fullTextOf(values[1])
  if (one === other) return [excerpt(one, 0), 'a value that prints alike, but has another type or identity']
  let at = 0
  while (one[at] === other[at]) at++
  const start = at < MAX_PRINTED - CONTEXT_LENGTH ? 0 : at - CONTEXT_LENGTH
  return Math.max(one.length, other.length) <= MAX_PRINTED ? [one, other] : [excerpt(one, start), excerpt(other, start)]
}

/** A value as it was at one moment, for `printPair` to contrast with the same value after a mutation. */
export class Printed {
  readonly text: string

  constructor(value: unknown) {
    this.text = fullTextOf(value)
  }
}

/** Descends into maps and objects for as long as one of their entries differs. */
function smallestPart(
  name: string,
  values: Pair,
  isSame: (one: unknown, other: unknown) => boolean,
  isLeaf: (value: unknown) => boolean,
  depth = 0,
): { readonly name: string; readonly values: Pair } {
  const parts = partsOf(values[0])
  const others = partsOf(values[1])
  if (depth === MAX_DEPTH || parts === null || others === null || values.some(isLeaf)) return { name, values }
  for (const key of new Set([...parts.keys(), ...others.keys()])) {
    const inner = [parts.get(key), others.get(key)] as const
    if (!isSame(...inner)) return smallestPart(name + accessorOf(values[0], key), inner, isSame, isLeaf, depth + 1)
  }
  return { name, values }
}

function accessorOf(owner: unknown, key: unknown): string {
  if (isMap(owner)) return `.get(${print(key)})`
  return /^[\w$]{1,64}$/.test(String(key)) ? `.${String(key)}` : `[${print(key)}]`
}

function isEmptyObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && isNothing(value)
}

function fullTextOf(value: unknown): string {
  if (value instanceof Printed) return value.text
  if (!isBytes(value)) return oneLine(inspect(value, IN_FULL))
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length)
  const text = bytes.toString()
  return /[^\P{Cc}\n\r\t]|\u{FFFD}/u.test(text) ? `bytes(${bytes.toString('hex')})` : fullTextOf(text)
}

function excerpt(text: string, start: number): string {
  const end = start + MAX_PRINTED
  return `${start > 0 ? '…' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`
}
