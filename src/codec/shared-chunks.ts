// Cheap copies of bytes: small ones share chunks, because separate memory for each would cost more than all other work on it.

/** Size of a chunk, which copies that are made at about the same time share, bytes. */
export const CHUNK_BYTES = 65_536
/** Smaller copies don't share a chunk: V8 keeps their bytes in its own heap, which costs next to nothing. */
const LEAST_SHARED_BYTES = 65
/** Larger copies don't share a chunk: they would waste too much of one that has no room for them. */
const MOST_SHARED_BYTES: number = CHUNK_BYTES / 16

/**
 * For the commands that a node appends, and the records of a snapshot. Those that are copied together are also dropped together, so
 * a chunk is not kept for the sake of one.
 */
export class SharedChunks {
  #chunk = new Uint8Array(0)
  #usedBytes = 0

  /** Returns the same bytes in memory that nobody else changes. */
  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes
    if (length < LEAST_SHARED_BYTES || length > MOST_SHARED_BYTES) return new Uint8Array(bytes)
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
