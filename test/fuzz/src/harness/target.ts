// What a fuzz target is: a parser of the project, valid inputs that mutations begin with, and the judge of what it does.
import { isDeepStrictEqual } from 'node:util'

type Answer = void | 'refused'

export interface FuzzTarget {
  /** For `--target`, and the name of its file in the corpus. */
  readonly name: string
  /** Valid inputs, at least one. Mutations begin with them. */
  readonly samples: () => readonly Uint8Array[] | Promise<readonly Uint8Array[]>
  /** Inputs that once showed a fault. */
  readonly corpus?: readonly Uint8Array[]
  /** Pieces that the format knows, which are put in anywhere. */
  readonly words?: readonly (string | Uint8Array)[]
  /** Makes checksums right again, so that a mutation gets behind them. It may change the input. */
  readonly seal?: (input: Uint8Array) => void
  /**
   * Gives the input to the parser. Returns when the parser took it and the judge has no complaint, or `refused` where a parser says so
   * without an error. Throws what the parser threw, or a `Fault`.
   */
  readonly feed: (input: Uint8Array) => Answer | Promise<Answer>
  /** What an input may allocate whatever its size, bytes. @defaultValue 8 MiB */
  readonly freeBytes?: number
  /** Whether the parser is documented to refuse an input by this error. */
  readonly isRefusal: (error: unknown) => boolean
}

/** The judge's complaint about an answer that should not have been given. */
class Fault extends Error {
  override readonly name = 'Fault'
}

/** @throws Fault */
export function expect(holds: boolean, complaint: string): asserts holds {
  if (!holds) throw new Fault(complaint)
}

/** What was decoded must encode, and decode again to the same value. @throws Fault */
export function comesBack<T>(value: T, encode: (value: T) => Uint8Array, decode: (bytes: Uint8Array) => T): void {
  let again: T
  try {
    again = decode(encode(value))
  } catch (error) {
    throw new Fault(`what was decoded can't be encoded and decoded again: ${String(error)}`, { cause: error })
  }
  expect(isDeepStrictEqual(again, value), 'what was decoded becomes another value when it is encoded and decoded')
}
