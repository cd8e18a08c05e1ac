// Defines a fuzz target: one of the project's parsers, valid samples to mutate, and checks on the parser's behaviour.
import { isDeepStrictEqual } from 'node:util'

type Answer = void | 'refused'

export interface FuzzTarget {
  /** Name used for `--target` and for the target's corpus file. */
  readonly name: string
  /** Returns at least one valid input to mutate. */
  readonly samples: () => readonly Uint8Array[] | Promise<readonly Uint8Array[]>
  /** Inputs that once caused a failure. */
  readonly corpus?: readonly Uint8Array[]
  /** Dictionary of format-specific tokens, inserted at random positions. */
  readonly words?: readonly (string | Uint8Array)[]
  /** Recomputes checksums in place, so that a mutated input gets past checksum validation. */
  readonly seal?: (input: Uint8Array) => void
  /**
   * Feeds the input to the parser. Returns nothing if the parser accepted it and all checks passed, or `refused` if the
   * parser rejected it without throwing. Throws the parser's error, or a `Fault` if a check failed.
   */
  readonly feed: (input: Uint8Array) => Answer | Promise<Answer>
  /** Bytes that any input may allocate, regardless of its size. @defaultValue 8 MiB */
  readonly freeBytes?: number
  /** Returns whether the error is one that the parser is documented to throw for invalid input. */
  readonly isRefusal: (error: unknown) => boolean
}

/** Thrown when a target's check finds that the parser returned a wrong result. */
class Fault extends Error {
  override readonly name = 'Fault'
}

/** @throws Fault */
export function expect(holds: boolean, complaint: string): asserts holds {
  if (!holds) throw new Fault(complaint)
}

/** Asserts that a decoded value survives an encode/decode round trip. @throws Fault */
export function expectRoundTrip<T>(value: T, encode: (value: T) => Uint8Array, decode: (bytes: Uint8Array) => T): void {
  let again: T
  try {
    again = decode(encode(value))
  } catch (error) {
    throw new Fault(`what was decoded can't be encoded and decoded again: ${String(error)}`, { cause: error })
  }
  expect(isDeepStrictEqual(again, value), 'what was decoded becomes another value when it is encoded and decoded')
}
