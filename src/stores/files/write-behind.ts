// Writes a file from beginning to end in pieces. One piece is written while the next one fills, so the disk works while
// the next chunk is made or crosses the network.
// Each piece goes to the disk at once, because the writes of the log wait for everything that a later sync would bring
// there. Finishing the file is up to the owner.
import type { OpenFile } from './open-file.js'

/** Bytes that are written and synced at once. The rest of the node waits for the disk meanwhile. */
const PIECE_BYTES: number = 512 * 1024

const NOTHING = new Uint8Array()

export class WriteBehind {
  readonly #handle: OpenFile
  /** Where the next piece goes. */
  #position: number
  /** The piece that is filling, and the piece that is being written or was written last. Made when they are needed. */
  #pieces: readonly [Uint8Array, Uint8Array] = [NOTHING, NOTHING]
  #filled = 0
  #writing: Promise<void> = Promise.resolve()

  constructor(handle: OpenFile, position: number) {
    this.#handle = handle
    this.#position = position
  }

  /**
   * Takes the next bytes. The caller may change them once this resolves. Rejects when an earlier piece couldn't be
   * written.
   */
  async append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      if (this.#pieces[0] === NOTHING) this.#pieces = [new Uint8Array(PIECE_BYTES), this.#pieces[1]]
      const part = bytes.subarray(at, at + PIECE_BYTES - this.#filled)
      this.#pieces[0].set(part, this.#filled)
      this.#filled += part.length
      at += part.length
      if (this.#filled === PIECE_BYTES) await this.#begin()
    }
  }

  /** Resolves when everything that was taken is written. The last piece isn't synced. */
  async flush(): Promise<void> {
    await this.#begin((bytes) => this.#write(bytes))
    await this.#writing
  }

  /** Hands over the piece that is filling, as soon as the one before it is written. */
  async #begin(write = (bytes: Uint8Array) => this.#writeDurably(bytes)): Promise<void> {
    await this.#writing
    if (this.#filled === 0) return
    const [full, written] = this.#pieces
    this.#pieces = [written, full]
    this.#writing = write(full.subarray(0, this.#filled))
    this.#filled = 0
    // The next call reports the failure.
    this.#writing.catch(() => undefined)
  }

  async #writeDurably(bytes: Uint8Array): Promise<void> {
    await this.#write(bytes)
    await this.#handle.datasync()
  }

  async #write(bytes: Uint8Array): Promise<void> {
    const position = this.#position
    this.#position += bytes.byteLength
    await writeExactly(this.#handle, bytes, position)
  }
}

/** Writes all of `bytes`, even when a call takes only a part. */
export async function writeExactly(handle: OpenFile, bytes: Uint8Array, position: number): Promise<void> {
  let written = 0
  while (written < bytes.byteLength) {
    const { bytesWritten } = await handle.write(bytes, written, bytes.byteLength - written, position + written)
    written += bytesWritten
  }
}
