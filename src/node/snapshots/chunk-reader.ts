// Reads a stored snapshot in chunks of a chosen size, from any offset, whatever pieces the store yields. Holds one piece in memory (H61).
// Keeps its read of the store open until `close`, so that a newer snapshot does not delete the file.
import { isNonRetaining } from '../../base/buffers.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import { joined } from '../../base/values.js'
import { readVerified } from './verified-read.js'

const NOTHING = new Uint8Array(0)
/** A chunk above this share of the requested size counts as full. */
const FULL_SHARE = 0.75

export class ChunkReader {
  readonly #snapshot: StoredSnapshot
  #iterator: AsyncIterator<Uint8Array> | null = null
  #offset = 0
  /** Bytes read from the store but not yet returned. */
  #rest: Uint8Array = NOTHING

  constructor(snapshot: StoredSnapshot) {
    this.#snapshot = snapshot
  }

  /** Where the next chunk begins. */
  get offset(): number {
    return this.#offset
  }

  /** Whether the store keeps no reference to the chunks. */
  get ownsChunks(): boolean {
    return isNonRetaining(this.#snapshot, 'read')
  }

  /** Moves the read position to `offset`. @throws any error from the snapshot store */
  async seek(offset: number): Promise<void> {
    if (this.#iterator !== null && offset === this.#offset) return
    const held = this.#iterator
    this.#iterator = readVerified(this.#snapshot, offset)[Symbol.asyncIterator]()
    this.#offset = offset
    this.#rest = NOTHING
    // Start the new read before closing the old one, so that the snapshot stays pinned throughout.
    await this.#fill()
    await held?.return?.()
  }

  /**
   * Returns the next bytes, at most `maxBytes`; empty only at the end. Joining pieces costs a copy, so it stops once it
   * has more than three quarters of `maxBytes`.
   * @throws what the store throws
   */
  async next(maxBytes: number): Promise<Uint8Array> {
    const pieces: Uint8Array[] = []
    let length = 0
    while (length <= FULL_SHARE * maxBytes && (this.#rest.length > 0 || (await this.#fill()))) {
      const piece = this.#rest.subarray(0, maxBytes - length)
      this.#rest = this.#rest.subarray(piece.length)
      pieces.push(piece)
      length += piece.length
    }
    this.#offset += length
    return pieces.length === 1 ? (pieces[0] ?? NOTHING) : joined(pieces)
  }

  /** Releases the snapshot. Never rejects. */
  async close(): Promise<void> {
    const held = this.#iterator
    this.#iterator = null
    this.#rest = NOTHING
    try {
      await held?.return?.()
    } catch {
      // Ignore the error, because the snapshot is no longer being read.
    }
  }

  /** Reads the next piece. Returns whether there was one. */
  async #fill(): Promise<boolean> {
    while (this.#iterator !== null && this.#rest.length === 0) {
      const { done, value } = await this.#iterator.next()
      if (done === true) return false
      this.#rest = value
    }
    return this.#rest.length > 0
  }
}
