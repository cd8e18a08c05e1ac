// The tag byte that starts each value in a recording: either its type or, for a small integer, the value itself. Shared
// by the writer and the reader. Any change requires a new `FLIGHT_VERSION`.

export const TAG: {
  readonly undefined: 0
  readonly null: 1
  readonly false: 2
  readonly true: 3
  /** An integer in variable-length (varint) encoding. */
  readonly integer: 4
  readonly float: 5
  /** A string seen for the first time, which is interned under the next id. */
  readonly newText: 6
  readonly knownText: 7
  readonly longText: 8
  readonly bytes: 9
  /** Redacted bytes. Only their length is stored. */
  readonly zeros: 10
  readonly list: 11
  readonly map: 12
  readonly set: 13
  /** An object with a new list of field names, which is interned under the next id. */
  readonly newShape: 14
  readonly knownShape: 15
  readonly looseObject: 16
} = Object.freeze({
  undefined: 0,
  null: 1,
  false: 2,
  true: 3,
  integer: 4,
  float: 5,
  newText: 6,
  knownText: 7,
  longText: 8,
  bytes: 9,
  zeros: 10,
  list: 11,
  map: 12,
  set: 13,
  newShape: 14,
  knownShape: 15,
  looseObject: 16,
})

/** Tags from this value upward encode a small integer directly. */
export const FIRST_SMALL = 32
export const LARGEST_SMALL: number = 255 - FIRST_SMALL
export const LARGEST_VARINT = 0x7fff_ffff

/**
 * Maximum number of strings, and of object shapes (lists of field names), interned in one segment. Further ones are
 * written in full each time.
 */
export const MAX_KNOWN = 4_096
/** Maximum length of an interned string. Longer strings are written in full each time. */
export const MAX_KNOWN_LENGTH = 64
/** Maximum nesting depth, which also guards against cycles. */
export const MAX_DEPTH = 32
