// A slab allocator for copying bytes. Small copies share a chunk, because a separate allocation would dominate their
// cost.

/** Size of a chunk shared by consecutive copies, in bytes. */
export const CHUNK_BYTES = 65_536
/** Smaller copies don't share a chunk, because V8 allocates them on its own heap at almost no cost. */
const MIN_SHARED_BYTES = 65
/** Larger copies don't share a chunk, because they would waste too much of a chunk that they don't fit into. */
const MAX_SHARED_BYTES: number = CHUNK_BYTES / 16

/**
 * Copies the commands that a node appends and the records of a snapshot. Data that is copied together is also released
 * together, so a single small copy doesn't keep a whole chunk alive.
 */
export class SharedChunks {
  #chunk = new Uint8Array(0)
  #usedBytes = 0

  /** Returns a copy of `bytes` that no other code modifies. */
  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes
    if (length < MIN_SHARED_BYTES || length > MAX_SHARED_BYTES) return new Uint8Array(bytes)
    if (this.#usedBytes + length > this.#chunk.length) {
      this.#chunk = new Uint8Array(CHUNK_BYTES)
      this.#usedBytes = 0
    }
    const first = this.#usedBytes
    this.#usedBytes += length
    this.#chunk.set(bytes, first)
    return this.#chunk.subarray(first, this.#usedBytes)
  }
}
