// The default codec of commands: MessagePack by msgpackr, in the build that never generates code from data, and without
// its native part, so that every platform decodes alike (H96, H97, H102).
import { Packr } from 'msgpackr/index-no-eval'
import type { Codec } from '../interfaces/codec.js'
import { type PlainValueRules, plainValue, undecodable } from './plain-value.js'

export const MSGPACK_RULES = { codec: 'msgpackCodec', bytes: true, nonFinite: true } as const

// Records would make the meaning of one command depend on the commands before it. Bytes are copied out of the input,
// which is an entry of the log.
const packr = new Packr({ useRecords: false, copyBuffers: true, mapsAsObjects: true })

/** Like `msgpackCodec.encode`, but with different rules for its errors. */
export function encodePlain(value: unknown, rules: PlainValueRules): Uint8Array {
  return packr.pack(plainValue(value, rules))
}

/**
 * MessagePack: null, booleans, numbers, strings, Uint8Array, arrays and plain objects. Leaves out fields that are undefined.
 * @throws RaftError RAFT_INVALID_OPTION from `encode` for anything else; RAFT_CORRUPTION from `decode` for bytes that aren't MessagePack
 */
// The contract leaves the type of the value to the caller.
export const msgpackCodec: Codec<any> = Object.freeze({
  encode(value: unknown): Uint8Array {
    return encodePlain(value, MSGPACK_RULES)
  },
  decode(data: Uint8Array): unknown {
    // Given a Buffer, msgpackr would return Buffers: the same command would have other types on another platform.
    try {
      return packr.unpack(new Uint8Array(data.buffer, data.byteOffset, data.byteLength))
    } catch {
      throw undecodable(MSGPACK_RULES.codec, data)
    }
  },
})
