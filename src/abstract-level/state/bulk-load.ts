// Writes a Raft snapshot's entries into an empty database. The entries arrive in order, so LevelDB needn't compact them
// as long as no two tables overlap. A table with both values and checksum records would overlap every other one. The
// checksum records are therefore collected in memory, and get tables of their own.
import { RaftError, textOf } from '../../base/errors.js'
import { ignore } from '../../base/promises.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { Database, Operation } from './database.js'
import { checksumRecordOf, CHECKSUMS, NO_KEY, recordOf, type StateFormat, type Summary, VALUES } from './records.js'
import { decodeSnapshot, type SnapshotEntry } from './snapshot-format.js'
import { CATALOG } from './system-keys.js'

/** Size of a batch, in pages. Each batch costs a sync, and two are in memory at a time. */
const BATCH_PAGES = 4
/** Approximate memory of a collected checksum record, besides its key. */
const CHECKSUM_OVERHEAD_BYTES = 40
/** The checksum records are written once they take this much memory. */
const MAX_COLLECTED_BYTES = 8 * 1024 * 1024

/** The checksum records of one batch of values, packed to save memory. */
interface Checksums {
  readonly keys: readonly string[]
  readonly bytes: Buffer
}

/** Fills the database, and resolves to the Raft snapshot's summary. @throws RaftError; what the stream throws */
export async function loadSnapshot(database: Database, chunks: AsyncIterable<Uint8Array>): Promise<Summary> {
  const loader = new Loader(database)
  try {
    const summary = await decodeSnapshot(chunks, (entries) => loader.add(entries))
    await loader.finish()
    return summary
  } finally {
    // After a failure, the caller deletes the database, so no write may still be running.
    await loader.writing.catch(ignore)
  }
}

/** Throws RAFT_STORAGE, so that the node doesn't report a full disk as a bug in the state machine. */
export function failRestore(cause: unknown): never {
  const text = `a LevelState could not write the snapshot that it restores: ${textOf(cause)}`
  throw new RaftError('RAFT_STORAGE', `${text}; fix the disk or free space on it, then restart`, { cause })
}

class Loader {
  /** The write in progress. The next batch is decoded meanwhile. */
  writing: Promise<void> = Promise.resolve()
  readonly #database: Database
  #batch: SnapshotEntry[] = []
  #batchBytes = 0
  #format: StateFormat = 1
  #collected: Checksums[] = []
  #collectedBytes = 0

  constructor(database: Database) {
    this.#database = database
  }

  async add(entries: readonly SnapshotEntry[]): Promise<void> {
    for (const [key, sealed] of entries) {
      // A `LevelState` in format 2 has this key, which sorts first.
      if (key === CATALOG) this.#format = 2
      // Copy the value, because the stream may reuse its chunks.
      this.#batch.push([key, Buffer.from(sealed)])
      this.#batchBytes += key.length + sealed.length
      this.#collectedBytes += key.length + CHECKSUM_OVERHEAD_BYTES
      const pages = Math.max(this.#batchBytes / LEVEL_LIMITS.pageBytes, this.#batch.length / LEVEL_LIMITS.pageEntries)
      if (pages < BATCH_PAGES) continue
      await this.#writeValues()
      if (this.#collectedBytes >= MAX_COLLECTED_BYTES) await this.#writeChecksums()
    }
  }

  async finish(): Promise<void> {
    await this.#writeValues()
    await this.#writeChecksums()
    await this.writing
  }

  async #writeValues(): Promise<void> {
    const batch = this.#batch
    this.#batch = []
    this.#batchBytes = 0
    const bytes = Buffer.concat(batch.map(([, sealed]) => checksumRecordOf(sealed, this.#format)))
    this.#collected.push({ keys: batch.map(([key]) => key), bytes })
    await this.#write(
      batch.map(([key, sealed]) => ({ type: 'put', key: VALUES + key, value: recordOf(sealed, this.#format) })),
    )
  }

  async #writeChecksums(): Promise<void> {
    this.#collectedBytes = 0
    await this.#flush()
    for (const { keys, bytes } of this.#collected.splice(0)) {
      const size = bytes.length / keys.length
      const recordAt = (at: number): Buffer => bytes.subarray(at * size, (at + 1) * size)
      await this.#write(keys.map((key, at) => ({ type: 'put', key: CHECKSUMS + key, value: recordAt(at) })))
    }
    await this.#flush()
  }

  #write(operations: readonly Operation[]): Promise<void> {
    return this.#begin(() => this.#database.write(operations, { isBulkLoad: true }))
  }

  /** Flushes the memtable, so that later writes go to a new table file. */
  #flush(): Promise<void> {
    return this.#begin(async () => await (await this.#database.tables?.startCompaction(NO_KEY, NO_KEY))?.done)
  }

  async #begin(write: () => Promise<void>): Promise<void> {
    await this.writing
    this.writing = write().catch(failRestore)
    // Avoid an unhandled rejection. The next step awaits this write and reports its failure.
    this.writing.catch(ignore)
  }
}
