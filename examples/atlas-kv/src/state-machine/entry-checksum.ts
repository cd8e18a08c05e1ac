// Computes a checksum of a key and its entry. The sum over all keys distinguishes two states without reading them. Long
// keys and values are only sampled, so a 1 MB write costs no more than a short one. Every release must compute the same
// checksum.
import type { ByteString } from './byte-string.js'
import { type KvEntry, NEVER } from './stored-value.js'

/** Maximum number of characters or bytes sampled from one key or value. */
const SAMPLE = 64
const HALF = 0x1_0000_0000

/** Returns the checksum as a signed 32-bit integer, which V8 stores without a heap allocation. */
export function checksumOf(key: ByteString, { value, expireAt, index }: KvEntry): number {
  const expiry = expireAt === NEVER ? 0 : expireAt
  const numbers = mix(mix(mix(mix(1, index), highHalf(index)), expiry), highHalf(expiry))
  const keyed = sampledText(numbers, key)
  return typeof value === 'string' ? sampledText(keyed, value) : sampledBytes(keyed, value)
}

/** Returns the bits above the lower 32, which `mix` ignores. */
function highHalf(number: number): number {
  return number < HALF ? 0 : Math.floor(number / HALF)
}

function sampledText(from: number, text: ByteString): number {
  const step = stepOf(text.length)
  let hash = mix(from, text.length)
  for (let at = text.length - 1; at >= 0; at -= step) hash = mix(hash, text.charCodeAt(at))
  return hash
}

function sampledBytes(from: number, bytes: Uint8Array): number {
  const step = stepOf(bytes.length)
  let hash = mix(from, bytes.length)
  for (let at = bytes.length - 1; at >= 0; at -= step) hash = mix(hash, bytes[at] ?? 0)
  return hash
}

function stepOf(length: number): number {
  return length <= SAMPLE ? 1 : Math.ceil(length / SAMPLE)
}

function mix(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x85ebca6b)
  return mixed ^ (mixed >>> 13)
}
