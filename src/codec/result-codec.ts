// The codec for results cached in sessions. A command can be validated before it is proposed, but a result exists only
// after the command has been applied, when it is too late to reject it.
import type { Codec } from '../interfaces/codec.js'
import { builtInCodecs } from './built-in-codecs.js'
import { JSON_RULES, jsonResultCodec } from './json.js'
import { MSGPACK_RULES, msgpackResultCodec } from './msgpack.js'
import { plainResult, type ResultRules } from './plain-result.js'

/**
 * Wraps a built-in codec so that it accepts any command result by converting it to a plain value. Returns a custom
 * codec unchanged.
 *
 * An encoded result must have the same size in every release, because each node sums the sizes of a session's stored
 * results to decide whether the session's next command runs. So here the built-in codecs don't use the longer encodings
 * that preserve -0 and a leading U+FEFF.
 */
export function resultCodecOf<Result>(codec: Codec<Result>, onConverted?: ResultRules['onConverted']): Codec<Result> {
  const name = builtInCodecs.get(codec)
  if (name === 'msgpack') {
    return lenientCodec(msgpackResultCodec, { ...MSGPACK_RULES, onConverted }) as Codec<Result>
  }
  return name === 'json' ? (lenientCodec(jsonResultCodec, { ...JSON_RULES, onConverted }) as Codec<Result>) : codec
}

function lenientCodec(codec: Codec<unknown>, rules: ResultRules): Codec<unknown> {
  return {
    encode(result) {
      try {
        return codec.encode(result)
      } catch {
        return codec.encode(plainResult(result, rules))
      }
    },
    decode: (data) => codec.decode(data),
  }
}
