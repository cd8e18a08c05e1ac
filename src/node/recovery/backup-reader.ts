// Reads a backup from a stream with chunks of any size, verifying each record before passing it on. The overall digest
// comes last, so the state can't be trusted until `chunks` has ended. Holds one record in memory (H61).
import {
  BackupDecoder,
  type BackupHeader,
  type BackupRecordType,
  PREAMBLE_BYTES,
  RECORD_HEAD_BYTES,
} from '../../codec/backup-format.js'
import { ChunkBuffer } from '../../base/chunk-buffer.js'

export class BackupReader {
  readonly #buffer: ChunkBuffer
  readonly #decoder: BackupDecoder = new BackupDecoder()

  constructor(backup: AsyncIterable<Uint8Array>) {
    this.#buffer = new ChunkBuffer(backup, 'backup')
  }

  /**
   * Reads the backup's header. Call it before `chunks`.
   * @throws RaftError RAFT_CORRUPTION, RAFT_VERSION; any error from the stream
   */
  async header(): Promise<BackupHeader> {
    const preamble = await this.#peek(PREAMBLE_BYTES)
    this.#decoder.preamble(preamble)
    this.#buffer.drop(PREAMBLE_BYTES)
    const { payload } = await this.#next()
    return this.#decoder.header(payload)
  }

  /**
   * Yields the backed-up state in chunks. The state is known to be complete and intact only once the iteration has
   * finished.
   * @throws the same errors as `header()`
   */
  async *chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const { type, payload } = await this.#next()
      if (type === 'trailer') break
      if (payload.byteLength > 0) yield payload
    }
    if (await this.#buffer.has(1)) throw this.#decoder.corruptionError('more bytes follow its end')
  }

  /** Releases the stream. Never rejects. */
  async close(): Promise<void> {
    await this.#buffer.close()
  }

  async #next(): Promise<{ readonly type: BackupRecordType; readonly payload: Uint8Array }> {
    const { type, payloadBytes } = this.#decoder.head(await this.#peek(RECORD_HEAD_BYTES))
    const recordBytes = RECORD_HEAD_BYTES + payloadBytes
    const payload = this.#decoder.record(await this.#peek(recordBytes))
    this.#buffer.drop(recordBytes)
    return { type, payload }
  }

  async #peek(length: number): Promise<Uint8Array> {
    if (await this.#buffer.has(length)) return this.#buffer.peek(length)
    throw this.#decoder.corruptionError(`it is cut off after ${this.#buffer.heldBytes} more bytes`)
  }
}
