// Writes the chunks of a received snapshot to a sink, one write at a time, and joins those that arrive meanwhile. So a
// chunk can be acknowledged before it is written. Otherwise the sender would take a store's irregular delays for a queue on
// the link, and answer with ever smaller chunks, each of which takes the store just as long.
import { freeBuffer, freeEnclosingBuffer, isNonRetaining } from '../../base/buffers.js'
import type { SnapshotSink } from '../../interfaces/snapshot-store.js'
import { joined } from '../../base/values.js'
import { ignore } from '../../base/promises.js'

interface ChunkWriterOptions {
  /** Maximum size of joined chunks. One such batch is written while the next fills. */
  readonly batchBytes: number
  /** Whether nothing else refers to the chunks' buffers. */
  readonly ownsChunks: boolean
}

export class ChunkWriter {
  /** The bytes that are written, or will be unless a write fails. */
  acceptedBytes: number
  readonly #sink: SnapshotSink
  readonly #options: ChunkWriterOptions
  #batch: Uint8Array[] = []
  #batchBytes = 0
  /** The write before that of `#batch`, and the latest write. Once one has failed, all later ones reject. */
  #previousWrite: Promise<void> = Promise.resolve()
  #lastWrite: Promise<void> = Promise.resolve()
  #hasFailed = false
  #isClosed = false

  constructor(sink: SnapshotSink, options: ChunkWriterOptions) {
    this.#sink = sink
    this.#options = options
    this.acceptedBytes = sink.writtenBytes
  }

  /** Accepts a chunk once the batch has capacity. Calls must not overlap. Rejects if an earlier write has failed. */
  async append(chunk: Uint8Array): Promise<void> {
    if (this.#hasFailed) await this.#lastWrite
    if (this.#batchBytes > 0 && this.#batchBytes + chunk.length > this.#options.batchBytes) await this.#previousWrite
    if (this.#batchBytes === 0) {
      this.#previousWrite = this.#lastWrite
      this.#lastWrite = this.#lastWrite.then(() => this.#writeBatch())
      this.#lastWrite.catch(() => (this.#hasFailed = true))
    }
    this.#batch.push(chunk)
    this.#batchBytes += chunk.length
    this.acceptedBytes += chunk.length
  }

  /** Resolves once all accepted chunks are written. Rejects if a write has failed. */
  flush(): Promise<void> {
    return this.#lastWrite
  }

  /** Drops the chunks whose write hasn't begun. The transfer resumes from what the sink has. */
  close(): void {
    this.#isClosed = true
  }

  /** Resolves once no write is in flight. Never rejects. */
  idle(): Promise<void> {
    return this.#lastWrite.catch(ignore)
  }

  async #writeBatch(): Promise<void> {
    const chunks = this.#batch
    this.#batch = []
    this.#batchBytes = 0
    if (this.#isClosed) return
    const bytes = chunks.length === 1 ? (chunks[0] as Uint8Array) : joined(chunks)
    await this.#sink.write(bytes)
    if (!isNonRetaining(this.#sink, 'write')) return
    if (chunks.length > 1) freeBuffer(bytes)
    // A chunk is the only part of a decoded message that refers to its frame.
    if (this.#options.ownsChunks) for (const chunk of chunks) freeEnclosingBuffer(chunk)
  }
}
