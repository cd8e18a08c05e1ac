// A number for each key and its entry. The sum over all keys tells two states apart without reading them. Long keys and values are only
// sampled, so that a megabyte write costs no more. Nodes of all releases must compute the same number.
import type { ByteString } from './byte-string.js'
import { type KvEntry, NEVER } from './stored-value.js'

/** Most characters or bytes that count of one key or value. */
const SAMPLE = 64
const HALF = 0x1_0000_0000

/** 32 bits with a sign, because V8 keeps such a number without memory of its own. */
export function markOf(key: ByteString, { value, expireAt, index }: KvEntry): number {
  const expiry = expireAt === NEVER ? 0 : expireAt
  const numbers = stir(stir(stir(stir(1, index), highHalf(index)), expiry), highHalf(expiry))
  const keyed = sampledText(numbers, key)
  return typeof value === 'string' ? sampledText(keyed, value) : sampledBytes(keyed, value)
}

/** What `stir` doesn't see of a number, because it takes the lower 32 bits. */
function highHalf(number: number): number {
  return number < HALF ? 0 : Math.floor(number / HALF)
}

function sampledText(from: number, text: ByteString): number {
  const step = stepOf(text.length)
  let hash = stir(from, text.length)
  for (let at = text.length - 1; at >= 0; at -= step) hash = stir(hash, text.charCodeAt(at))
  return hash
}

function sampledBytes(from: number, bytes: Uint8Array): number {
  const step = stepOf(bytes.length)
  let hash = stir(from, bytes.length)
  for (let at = bytes.length - 1; at >= 0; at -= step) hash = stir(hash, bytes[at] ?? 0)
  return hash
}

function stepOf(length: number): number {
  return length <= SAMPLE ? 1 : Math.ceil(length / SAMPLE)
}

function stir(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x85ebca6b)
  return mixed ^ (mixed >>> 13)
}
