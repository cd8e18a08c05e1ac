// Pass-through codec for commands that are already bytes.
import { RaftError } from '../base/errors.js'
import type { Codec } from '../interfaces/codec.js'
import { isBytes, kindOf } from '../base/values.js'

/**
 * Codec for raw bytes. `decode` returns a copy, so a state machine may keep and modify it without affecting the log.
 * @throws RaftError RAFT_INVALID_OPTION from `encode` when the value is not a Uint8Array
 */
export const bytesCodec: Codec<Uint8Array> = Object.freeze({
  encode(value: Uint8Array): Uint8Array {
    if (isBytes(value)) return value
    throw new RaftError('RAFT_INVALID_OPTION', `bytesCodec carries a Uint8Array, not ${kindOf(value)}`)
  },
  decode(data: Uint8Array): Uint8Array {
    return new Uint8Array(data)
  },
})
