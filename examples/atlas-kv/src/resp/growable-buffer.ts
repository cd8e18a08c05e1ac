// Accumulates chunks into one buffer. Memory grows with the bytes received, never with the declared length (H91), and
// at least doubles each time, so however small the chunks are, each byte is copied only a few times and needs no object
// of its own.

const MIN_BYTES = 64

export class GrowableBuffer {
  readonly #maxBytes: number
  #memory: Buffer
  #length = 0

  /** @param maxBytes - upper limit on both the allocated memory and the bytes added */
  constructor(firstBytes: number, maxBytes: number = Number.POSITIVE_INFINITY) {
    this.#maxBytes = maxBytes
    this.#memory = Buffer.allocUnsafe(Math.min(maxBytes, Math.max(firstBytes, MIN_BYTES)))
  }

  /** A view of the bytes added so far. Later additions don't change it. */
  get bytes(): Buffer {
    return this.#memory.subarray(0, this.#length)
  }

  /** Returns whether this many bytes can be added without reallocating. */
  hasCapacity(bytes: number): boolean {
    return this.#length + bytes <= this.#memory.length
  }

  add(bytes: Buffer): void {
    if (!this.hasCapacity(bytes.length)) this.#grow(this.#length + bytes.length)
    this.#memory.set(bytes, this.#length)
    this.#length += bytes.length
  }

  #grow(neededBytes: number): void {
    const memory = Buffer.allocUnsafe(Math.min(this.#maxBytes, 2 * neededBytes))
    memory.set(this.bytes)
    this.#memory = memory
  }
}
