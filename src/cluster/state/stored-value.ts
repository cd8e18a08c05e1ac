// Encodes, stores and decodes map values. Readers get a frozen value, so that one reader can't change what the others
// see.
import { encodePlain, msgpackCodec } from '../../codec/msgpack.js'
import { SharedChunks } from '../../codec/shared-chunks.js'
import { RaftError } from '../../base/errors.js'
import { isBytes } from '../../base/values.js'

/** @throws RaftError RAFT_INVALID_OPTION that names the part which can't be stored */
export function bytesOfValue(map: string, value: unknown): Uint8Array {
  if (value === undefined) {
    throw new RaftError('RAFT_INVALID_OPTION', `map '${map}' can't hold undefined: delete the key, or use null`)
  }
  return encodePlain(value, {
    codec: `map '${map}'`,
    bytes: true,
    nonFinite: true,
    advice: 'store a number, a string or an object literal instead',
  })
}

/** Decodes a value. One that contains bytes can't be frozen, so it must not be shared between callers. */
export function storedValue(bytes: Uint8Array): { readonly value: unknown; readonly isFrozen: boolean } {
  const value: unknown = msgpackCodec.decode(bytes)
  return { value, isFrozen: freeze(value) }
}

/** Returns the approximate memory of a decoded value in V8. Many tiny objects take dozens of times their encoded size. */
export function decodedBytesOf(value: unknown): number {
  if (typeof value === 'number') return (value | 0) === value ? 0 : 16
  if (typeof value === 'string' || isBytes(value)) return 16 + value.length
  if (typeof value !== 'object' || value === null) return 0
  let bytes = 48
  for (const part of Object.values(value)) bytes += 8 + decodedBytesOf(part)
  return bytes
}

/**
 * Deep-freezes a value and returns whether it is now fully immutable. Values are trees of plain objects, at most 64
 * levels deep.
 */
function freeze(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return true
  if (isBytes(value)) return false
  let isFrozen = true
  for (const part of Object.values(value)) isFrozen = freeze(part) && isFrozen
  Object.freeze(value)
  return isFrozen
}

/**
 * How much decoded data one call may hold for its caller, beyond what the budgets count. Further values are decoded each
 * time that they are read, because all of them together might not fit the heap.
 */
export const MAX_DECODED_BYTES: number = 16 * 1024 * 1024

/**
 * Short values are kept as strings, one character per byte: that takes a fraction of the memory of many small arrays.
 */
export type KeptBytes = string | Uint8Array

const SHORT_BYTES = 256
const NO_BYTES = new Uint8Array(0)
const chunks = new SharedChunks()
/** Shared scratch buffer; its contents are valid only until the next call. */
const scratch = new Uint8Array(SHORT_BYTES)
/**
 * Node's Buffer converts between strings and bytes several times faster than plain JavaScript. Undefined in a browser.
 */
const NodeBuffer = globalThis.process?.getBuiltinModule?.('node:buffer')?.Buffer
const scratchBuffer = NodeBuffer?.from(scratch.buffer)

/** Converts bytes to their stored form, without retaining a reference to `bytes`. */
export function keptBytes(bytes: Uint8Array): KeptBytes {
  if (bytes.length > SHORT_BYTES) return new Uint8Array(bytes)
  if (bytes.length === 0) return ''
  // Spreading the bytes would go through their iterator, which takes ten times as long.
  if (scratchBuffer === undefined) return Reflect.apply(String.fromCharCode, undefined, bytes) as string
  scratch.set(bytes)
  return scratchBuffer.toString('latin1', 0, bytes.length)
}

/** Returns the bytes without copying. They are valid until the next call and must not be modified. */
export function bytesOfKept(kept: KeptBytes): Uint8Array {
  if (typeof kept !== 'string') return kept
  if (scratchBuffer !== undefined) scratchBuffer.write(kept, 0, 'latin1')
  else for (let at = 0; at < kept.length; at++) scratch[at] = kept.charCodeAt(at)
  return scratch.subarray(0, kept.length)
}

/**
 * Returns a stored value as bytes for a snapshot record. The bytes stay valid after later calls, and must not be
 * modified.
 */
export function savedBytes(kept: KeptBytes): Uint8Array {
  if (typeof kept !== 'string') return kept
  return kept === '' ? NO_BYTES : (NodeBuffer?.from(kept, 'latin1') ?? copyOfKept(kept))
}

/**
 * Returns a copy of the stored bytes. Short copies share one buffer, because a separate allocation for each would
 * dominate the cost of a snapshot.
 */
export function copyOfKept(kept: KeptBytes): Uint8Array {
  if (kept.length === 0) return NO_BYTES
  return chunks.copy(bytesOfKept(kept))
}
