// JSON codec for commands. They stay readable in a log dump, but can't contain binary data.
import type { Codec } from '../interfaces/codec.js'
import { builtInCodecs } from './built-in-codecs.js'
import { type PlainValueCodec, plainValue, undecodable } from './plain-value.js'

const JSON_RULES = { codec: 'jsonCodec', bytes: false, nonFinite: false } as const

const encoder = new TextEncoder()
// Invalid UTF-8 can't have been written by this codec, so treat it as an error.
const decoder = new TextDecoder('utf-8', { fatal: true })

/**
 * JSON codec. Supports null, booleans, finite numbers, strings, arrays and plain objects. Omits undefined fields.
 * @throws RaftError RAFT_INVALID_OPTION from `encode` for anything else; RAFT_CORRUPTION from `decode` for bytes that
 * aren't JSON
 */
// `any`, because the caller chooses the value type.
export const jsonCodec: Codec<any> = Object.freeze({
  encode(given: unknown): Uint8Array {
    const { value, isIrregular } = plainValue(given, JSON_RULES)
    return encoder.encode(isIrregular ? exactJson(value) : JSON.stringify(value))
  },
  decode(data: Uint8Array): unknown {
    try {
      return JSON.parse(decoder.decode(data))
    } catch {
      throw undecodable(JSON_RULES.codec, data)
    }
  },
})
builtInCodecs.set(jsonCodec, 'json')

/**
 * The JSON codec for the command results that sessions store. Unlike `jsonCodec`, it encodes -0 as 0, because a
 * replay depends on the encoded sizes.
 */
export const jsonResultCodec: PlainValueCodec = {
  rules: JSON_RULES,
  encode: ({ value }) => encoder.encode(JSON.stringify(value)),
  decode: jsonCodec.decode,
}

/** Like `JSON.stringify` for a plain value, but writes -0 as `-0`, which `JSON.parse` decodes correctly. */
function exactJson(value: unknown): string {
  if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? '-0' : JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(exactJson).join(',')}]`
  const fields = Object.entries(value).map(([key, field]) => `${JSON.stringify(key)}:${exactJson(field)}`)
  return `{${fields.join(',')}}`
}
