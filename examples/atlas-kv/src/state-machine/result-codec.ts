// Encodes the results that cluster sessions keep until they are acknowledged, as MessagePack. The codec has no integers
// beyond 2^53, so larger ones are stored as text. The encoding must be identical on every node, because it is part of
// the replicated state.
import type { Codec } from 'helios-raft'
import { msgpackCodec, RaftError } from 'helios-raft'
import type { TypedReply } from '../lua/lua-values.js'
import { isTyped, type KvResult } from './command.js'

type Stored =
  | Exclude<KvResult, bigint | TypedReply<KvResult> | readonly KvResult[]>
  | { readonly integer: string }
  | TypedReply<Stored>
  | readonly Stored[]

/** Matches the text of a signed 64-bit integer. */
const INTEGER = /^-?\d{1,19}$/

export const kvResultCodec: Codec<KvResult> = Object.freeze({
  encode: (result: KvResult): Uint8Array => msgpackCodec.encode(stored(result)),
  decode: (data: Uint8Array): KvResult => resultOf(msgpackCodec.decode(data) as Stored),
})

function stored(result: KvResult): Stored {
  if (typeof result === 'bigint') return { integer: String(result) }
  // Store a Lua script's result of -0 as 0. The encoded size of a result is replicated state, so it must not change.
  if (result === 0) return 0
  if (isTyped(result)) return { form: result.form, parts: result.parts.map(stored) }
  return isList(result) ? result.map(stored) : result
}

function resultOf(value: Stored): KvResult {
  if (isList(value)) return value.map(resultOf)
  if (typeof value !== 'object' || value === null) return value
  if ('form' in value) return { form: value.form, parts: partsOf(value) }
  if (!('integer' in value)) return value
  if (typeof value.integer === 'string' && INTEGER.test(value.integer)) return BigInt(value.integer)
  throw new RaftError('RAFT_CORRUPTION', 'a result of Atlas KV is damaged: it has an invalid integer')
}

function partsOf({ parts }: TypedReply<Stored>): readonly KvResult[] {
  if (isList<Stored>(parts)) return parts.map(resultOf)
  throw new RaftError('RAFT_CORRUPTION', 'a result of Atlas KV is damaged: it has a map or the like without parts')
}

function isList<Item>(value: unknown): value is readonly Item[] {
  return Array.isArray(value)
}
