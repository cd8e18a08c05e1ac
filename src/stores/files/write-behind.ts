// A double-buffered sequential file writer. One buffer is written while the other fills, so disk I/O overlaps with
// producing or receiving the next chunk. The file is synced in the background as it grows, because one large sync later
// would stall the log's writes. The caller does the final sync and closes the file.
import type { OpenFile } from './open-file.js'

/** Size of each buffer, which is written in one step. */
const PIECE_BYTES: number = 512 * 1024

const NOTHING = new Uint8Array()

export class WriteBehind {
  readonly #handle: OpenFile
  readonly #syncBytes: number
  /** File offset of the next write. */
  #position: number
  /** The buffer being filled, and the buffer being written or written last. Allocated lazily. */
  #pieces: readonly [Uint8Array, Uint8Array] = [NOTHING, NOTHING]
  #filled = 0
  #writing: Promise<void> = Promise.resolve()
  #syncing: Promise<void> = Promise.resolve()
  /** Bytes written since the last sync began. */
  #unsyncedBytes = 0

  /** `syncBytes` is the amount written for each sync. The node's other disk I/O waits while a sync runs. */
  constructor(handle: OpenFile, { position, syncBytes }: { readonly position: number; readonly syncBytes: number }) {
    this.#handle = handle
    this.#syncBytes = syncBytes
    this.#position = position
  }

  /** Appends bytes, which the caller may reuse once this resolves. Rejects if an earlier write or sync failed. */
  async append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      if (this.#pieces[0] === NOTHING) this.#pieces = [new Uint8Array(PIECE_BYTES), this.#pieces[1]]
      const part = bytes.subarray(at, at + PIECE_BYTES - this.#filled)
      this.#pieces[0].set(part, this.#filled)
      this.#filled += part.length
      at += part.length
      if (this.#filled === PIECE_BYTES) await this.#begin()
    }
  }

  /** Resolves once all appended bytes are written and no sync is running. The last bytes aren't synced. */
  async flush(): Promise<void> {
    await this.#begin((bytes) => this.#write(bytes))
    await this.#writing
    // The system reports a failed sync only once, so the caller's final sync would succeed despite it (H78).
    await this.#syncing
  }

  /** Swaps the buffers and starts writing the filled one, once the previous write has finished. */
  async #begin(write = (bytes: Uint8Array) => this.#writeAndSync(bytes)): Promise<void> {
    await this.#writing
    if (this.#filled === 0) return
    const [full, written] = this.#pieces
    this.#pieces = [written, full]
    this.#writing = write(full.subarray(0, this.#filled))
    this.#filled = 0
    // Avoid an unhandled rejection. The writer's next call awaits this write and reports its failure.
    this.#writing.catch(() => undefined)
  }

  /** Writes, and starts a sync if one is due. Waits for the previous sync first, which bounds the unsynced data. */
  async #writeAndSync(bytes: Uint8Array): Promise<void> {
    await this.#write(bytes)
    this.#unsyncedBytes += bytes.byteLength
    if (this.#unsyncedBytes < this.#syncBytes) return
    await this.#syncing
    this.#unsyncedBytes = 0
    this.#syncing = this.#handle.datasync()
    this.#syncing.catch(() => undefined)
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
