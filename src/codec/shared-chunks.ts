// A slab allocator for copying bytes. Small copies share a chunk, because a separate allocation would dominate their
// cost.

/** Size of a chunk shared by consecutive copies, in bytes. */
export const CHUNK_BYTES = 65_536
/**
 * Minimum size of a copy that is placed in a shared chunk. V8 allocates smaller arrays on its own heap at almost no
 * cost.
 */
const MIN_SHARED_BYTES = 65
/**
 * Maximum size of a copy that is placed in a shared chunk. When a copy doesn't fit, the rest of the chunk is wasted, so
 * larger copies get their own buffer.
 */
const MAX_SHARED_BYTES: number = CHUNK_BYTES / 16

/**
 * Copies small byte arrays into shared buffers (chunks). Used for the commands that a node appends and the records of a
 * snapshot. Such data is released in the same groups in which it was copied, so one small array doesn't keep a whole
 * chunk alive.
 */
export class SharedChunks {
  #chunk = new Uint8Array(0)
  #usedBytes = 0

  /** Returns a copy of `bytes` that no other code modifies. */
  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes
    if (length < MIN_SHARED_BYTES || length > MAX_SHARED_BYTES) return new Uint8Array(bytes)
    const copy = this.allocate(length)
    copy.set(bytes)
    return copy
  }

  /**
   * Returns `length` zero bytes that no other code modifies. Even a few bytes share a chunk, because a view of an
   * array on V8's heap would move it to a buffer of its own.
   */
  allocate(length: number): Uint8Array<ArrayBuffer> {
    if (length > MAX_SHARED_BYTES) return new Uint8Array(length)
    if (this.#usedBytes + length > this.#chunk.length) {
      this.#chunk = new Uint8Array(CHUNK_BYTES)
      this.#usedBytes = 0
    }
    const first = this.#usedBytes
    this.#usedBytes += length
    return this.#chunk.subarray(first, this.#usedBytes)
  }
}
