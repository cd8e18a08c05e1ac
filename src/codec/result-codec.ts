// Encodes the results that sessions store. A command can be validated before it is proposed, but a result exists only
// after the command has been applied, when it is too late to reject it. The encoded bytes are replicated state.
import { textOf } from '../base/errors.js'
import { withArticle } from '../base/values.js'
import type { Codec } from '../interfaces/codec.js'
import { builtInCodecs } from './built-in-codecs.js'
import { jsonResultCodec } from './json.js'
import { msgpackResultCodec } from './msgpack.js'
import { withOwnBytes } from './own-bytes.js'
import { plainResult } from './plain-result.js'
import { type PlainValueCodec, plainValue, tryPlainValue } from './plain-value.js'

/** Largest encoded result that a session keeps. */
const MAX_RESULT_BYTES: number = 16 * 1024 * 1024

const NOTHING = new Uint8Array(0)
const BLANK = 0x20

export interface ResultCodec<Result> extends Codec<Result> {
  /** Like `encode`, but stores blanks for a result that isn't plain, instead of throwing. Only the built-in codecs do that. */
  readonly store?: (result: Result) => EncodedResult
}

/** A result as a session stores it. */
export interface EncodedResult {
  /**
   * What `data` holds: nothing if the command returned undefined (`none`), the encoded result (`value`), or, if the
   * command ran but its result couldn't be encoded, the reason as UTF-8, which may be blank (`unencodable`).
   */
  readonly type: 'none' | 'value' | 'unencodable'
  readonly data: Uint8Array
  /**
   * If the result isn't plain: the first type in it that isn't, such as `Date`. It isn't replicated or persisted, so only
   * a node that ran the command knows it, and it serves only to explain an error.
   */
  readonly convertedType?: string | undefined
}

/**
 * Returns the codec with which sessions store results, given the node's `resultCodec`.
 *
 * An encoded result must have the same size in every release, because each node sums the sizes of a session's stored
 * results to decide whether the session's next command runs. So here the built-in codecs don't use the longer encodings
 * that preserve -0 and a leading U+FEFF, and a result that isn't plain takes the size of a converted copy.
 * @param warn - called for each value that is converted
 */
export function resultCodecOf<Result>(codec: Codec<Result>, warn?: (message: string) => void): ResultCodec<Result> {
  switch (builtInCodecs.get(codec)) {
    case 'msgpack':
      return convertingCodec(msgpackResultCodec, warn) as ResultCodec<Result>
    case 'json':
      return convertingCodec(jsonResultCodec, warn) as ResultCodec<Result>
    default:
      // This also hides a custom codec's `store`, which may mean something else.
      return withOwnBytes(codec)
  }
}

function convertingCodec(codec: PlainValueCodec, warn: ((message: string) => void) | undefined): ResultCodec<unknown> {
  const encode = (result: unknown): Uint8Array => codec.encode(plainValue(result, codec.rules))
  const storeConverted = (result: unknown): EncodedResult => {
    let firstType: string | undefined
    const onConverted = (type: string): void => {
      firstType ??= type
      warn?.(conversionWarning(type))
    }
    const stored = storedValue(encode(plainResult(result, { ...codec.rules, onConverted })))
    if (stored.type !== 'value') return stored
    // A retry must never get the copy, not even from a snapshot or a member of an older release. Those read blanks as
    // the reason why there is no result.
    return { type: 'unencodable', data: stored.data.fill(BLANK), convertedType: firstType ?? 'value that is not plain' }
  }
  return {
    encode,
    decode: codec.decode,
    store(result) {
      try {
        const plain = tryPlainValue(result, codec.rules)
        if (plain !== null) return storedValue(codec.encode(plain))
      } catch {
        // A getter or a proxy may pass the validation, and then throw.
      }
      return storeConverted(result)
    },
  }
}

function conversionWarning(type: string): string {
  return (
    `A session can't store ${withArticle(type)} in a command's result. The first answer is unchanged, but a retry ` +
    'rejects: return plain values from apply. A resultCodec could keep it, but is fixed for the life of the log'
  )
}

/**
 * Encodes a result. An encoding failure is stored as the result, because the command has run and must not run again.
 */
export function encodeResult(codec: ResultCodec<unknown>, result: unknown): EncodedResult {
  if (result === undefined) return { type: 'none', data: NOTHING }
  try {
    return codec.store?.(result) ?? storedValue(codec.encode(result))
  } catch (error) {
    return unencodable(textOf(error))
  }
}

function storedValue(encoded: Uint8Array): EncodedResult {
  if (encoded.length > MAX_RESULT_BYTES) {
    return unencodable(`it has ${encoded.length} bytes, more than ${MAX_RESULT_BYTES}`)
  }
  // A copy: a codec may return a view of a buffer that it reuses (H96).
  return { type: 'value', data: new Uint8Array(encoded) }
}

function unencodable(reason: string): EncodedResult {
  return { type: 'unencodable', data: new TextEncoder().encode(reason.slice(0, 1_000)) }
}
