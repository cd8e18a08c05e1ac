// A double-buffered sequential file writer. One buffer is written while the other fills, so disk I/O overlaps with
// producing or receiving the next chunk. Each buffer is synced immediately, because one large sync later would stall
// the log's writes. The caller does the final sync and closes the file.
import type { OpenFile } from './open-file.js'

/** Size of each buffer, which is written and synced in one step. The node's other disk I/O waits in the meantime. */
const PIECE_BYTES: number = 512 * 1024

const NOTHING = new Uint8Array()

export class WriteBehind {
  readonly #handle: OpenFile
  /** File offset of the next write. */
  #position: number
  /** The buffer being filled, and the buffer being written or written last. Allocated lazily. */
  #pieces: readonly [Uint8Array, Uint8Array] = [NOTHING, NOTHING]
  #filled = 0
  #writing: Promise<void> = Promise.resolve()

  constructor(handle: OpenFile, position: number) {
    this.#handle = handle
    this.#position = position
  }

  /** Appends bytes, which the caller may reuse once this resolves. Rejects if an earlier write failed. */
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

  /** Resolves once all appended bytes are written. The last buffer isn't synced. */
  async flush(): Promise<void> {
    await this.#begin((bytes) => this.#write(bytes))
    await this.#writing
  }

  /** Swaps the buffers and starts writing the filled one, once the previous write has finished. */
  async #begin(write = (bytes: Uint8Array) => this.#writeDurably(bytes)): Promise<void> {
    await this.#writing
    if (this.#filled === 0) return
    const [full, written] = this.#pieces
    this.#pieces = [written, full]
    this.#writing = write(full.subarray(0, this.#filled))
    this.#filled = 0
    // Avoid an unhandled rejection. The writer's next call awaits this write and reports its failure.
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

/** Writes all of `bytes`, continuing after short writes. */
export async function writeExactly(handle: OpenFile, bytes: Uint8Array, position: number): Promise<void> {
  let written = 0
  while (written < bytes.byteLength) {
    const { bytesWritten } = await handle.write(bytes, written, bytes.byteLength - written, position + written)
    written += bytesWritten
  }
}
