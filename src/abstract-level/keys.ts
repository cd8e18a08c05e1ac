// Keys and ranges. Internally a key is a string with one character per byte (Latin-1), which sorts like its bytes and
// can index a Map. It begins with its database's name and a zero byte.
import { refuse, show } from '../base/option-checks.js'
import { asBuffer } from './encodings.js'
import { LEVEL_LIMITS } from './limits.js'

/** The keys from `gte` up to but excluding `lt`, and the direction in which they are read. */
export interface Range {
  readonly gte: string
  readonly lt: string
  readonly reverse: boolean
}

/** abstract-level's range options, with encoded keys. */
export interface Bounds {
  readonly gt?: Buffer | undefined
  readonly gte?: Buffer | undefined
  readonly lt?: Buffer | undefined
  readonly lte?: Buffer | undefined
  readonly reverse?: boolean | undefined
}

export const ALL_KEYS: Range = { gte: '', lt: '\u0100', reverse: false }

/** The key range of one named database within a state. */
export class KeySpace {
  readonly prefix: string

  /** Validates the database's name. @throws RaftError RAFT_INVALID_OPTION */
  constructor(name: unknown) {
    const { nameLength } = LEVEL_LIMITS
    const isValid = typeof name === 'string' && name !== '' && name.length <= nameLength && name.isWellFormed()
    if (!isValid || name.includes('\0')) {
      refuse(`the name of the database is ${show(name)}: use 1 to ${nameLength} characters, without NUL`)
    }
    this.prefix = `${Buffer.from(name).toString('latin1')}\0`
  }

  keyOf(bytes: Buffer): string {
    return this.prefix + asBuffer(bytes).toString('latin1')
  }

  /** Converts range options to a range. As in abstract-level, `gte` takes precedence over `gt`, and `lte` over `lt`. */
  rangeOf({ gt, gte, lt, lte, reverse }: Bounds): Range {
    const lower = gt === undefined ? this.prefix : successor(this.keyOf(gt))
    const upper = lt === undefined ? this.prefix + ALL_KEYS.lt : this.keyOf(lt)
    return {
      gte: gte === undefined ? lower : this.keyOf(gte),
      lt: lte === undefined ? upper : successor(this.keyOf(lte)),
      reverse: reverse === true,
    }
  }
}

/** Splits a key into the name of its database and the bytes that the application gave. */
export function splitKey(key: string): { readonly database: string; readonly bytes: Buffer } {
  const end = key.indexOf('\0')
  return {
    database: Buffer.from(key.slice(0, end), 'latin1').toString(),
    bytes: Buffer.from(key.slice(end + 1), 'latin1'),
  }
}

/** Returns the prefix of a key's database. */
export function databaseOf(key: string): string {
  return key.slice(0, key.indexOf('\0') + 1)
}

/** Returns the range of the keys that begin with `prefix`. */
export function withPrefix(prefix: string): Range {
  return { gte: prefix, lt: prefix + ALL_KEYS.lt, reverse: false }
}

export function contains({ gte, lt }: Range, key: string): boolean {
  return key >= gte && key < lt
}

/** Returns the part of a range up to and including `key`, in reading order. */
export function through({ gte, lt, reverse }: Range, key: string): Range {
  return reverse ? { gte: key, lt, reverse } : { gte, lt: successor(key), reverse }
}

/** Returns the part of `range` from `key` on, in reading order; empty if `key` is outside the range. */
export function startingAt(range: Range, key: string): Range {
  const { gte, lt, reverse } = range
  if (!contains(range, key)) return { gte, lt: gte, reverse }
  return reverse ? { gte, lt: successor(key), reverse } : { gte: key, lt, reverse }
}

/** Returns what remains of a range once its leading subrange `read` has been read. */
export function remainder({ gte, lt, reverse }: Range, read: Range): Range {
  return reverse ? { gte, lt: read.gte, reverse } : { gte: read.lt, lt, reverse }
}

export function isEmpty({ gte, lt }: Range): boolean {
  return gte >= lt
}

/** Returns the position of the first item that is not below `key`. */
export function lowerBound<T extends string | number>(sorted: readonly T[], key: T): number {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((sorted[middle] as T) < key) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns the length of the prefix that two keys share, up to 256. */
export function commonPrefixLength(one: string, other: string): number {
  const most = Math.min(one.length, other.length, 256)
  let length = 0
  while (length < most && one.charCodeAt(length) === other.charCodeAt(length)) length += 1
  return length
}

export function successor(key: string): string {
  return `${key}\0`
}
