// The LevelDB of a state, with the same safeguards as the LevelDB log store: files are verified before opening, writes
// are numbered so that a lost write is detected, and the database is reopened after file descriptors ran out (H78, H81,
// H85).
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Level } from 'level'
import { RaftError } from '../../base/errors.js'
import type { ReserveOptions } from '../../node/layer-access.js'
import { ensureDirectory } from '../../stores/files/directory.js'
import { needDescriptors, retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { volumeSpaceOf } from '../../stores/files/space.js'
import { countRecord } from '../../stores/level/counted-batch.js'
import { DamagedFile, hasDatabase, verifyDatabase } from '../../stores/level/directory-guard.js'
import { lacksFiles, OPENING_FILES } from '../../stores/level/failures.js'
import type { VerifiedJournals } from '../../stores/level/journal-content.js'
import { JournalWriter, newestJournal } from '../../stores/level/journal-writer.js'
import { COUNT_KEY } from '../../stores/level/keys.js'
import { loadLevel } from '../../stores/level/load-level.js'
import { flushLevel } from '../../stores/level/lost-journal.js'
import { openWithJournals } from '../../stores/level/skipped-journals.js'
import { tableBytesFor } from '../../stores/level/table-size.js'
import { hasCode } from '../../base/values.js'
import type { Database, Operation, Tables, WriteOptions } from './database.js'
import { writeEncoded } from './encoded-writes.js'
import { levelTables } from './level-tables.js'

export interface GuardedLevelOptions extends ReserveOptions {
  /** Size of LevelDB's cache of uncompressed blocks. */
  readonly cacheBytes: number
  /**
   * Total size of the tables that are fully verified at startup. In other tables, only the index and the filter are
   * verified.
   */
  readonly verifiedBytes: number
}

const MIB = 1024 * 1024
/** With a small disk reserve, the write buffer and the tables are smaller (see `tableBytesFor`). */
const TUNING = {
  // This size affects memory use and startup time: LevelDB keeps up to two write buffers in memory, and replays their
  // writes at startup.
  writeBufferSize: 16 * MIB,
  // This size affects memory use: LevelDB keeps up to 1,000 table files open, each with an index of its blocks in
  // memory.
  maxFileSize: 16 * MIB,
  // Small blocks are faster to decompress on a cache miss, but need a larger index.
  blockSize: 8 * 1024,
}
type Tuning = typeof TUNING & { readonly cacheSize: number }
/** A file that counts crashes: each start appends one byte, and a clean close or a full verification resets it. */
const STARTS = 'unclosed-starts'
/** LevelDB aborts the process on some damaged blocks, so after this many crashes in a row every table is verified. */
const MAX_CRASHES = 5
/** The database needs no lock of its own, because the node locks the directory and stops if it loses that lock. */
const NO_LOCK = {
  guard: <T>(write: () => Promise<T>): Promise<T> => write(),
  onFileLost: (path: string): void => {
    const text = `Another program deleted, rotated or truncated '${path}', so its LevelState is flushed. Exclude the data directory from logrotate and cleanup jobs, and take a backup`
    process.emitWarning(text, 'HeliosRaftWarning')
  },
}

/** An open LevelDB, and the writer that serializes its writes and syncs its write-ahead log (the journal). */
interface Opened {
  readonly level: Level<string, Buffer>
  readonly journal: JournalWriter
}

export class GuardedLevel implements Database {
  readonly location: string
  readonly tables: Tables
  readonly #tuning: Tuning
  /**
   * The open LevelDB. When it is reopened, this field changes only after the reopening is complete. Until then LevelDB
   * may lack the writes of a write-ahead log file that it skipped, and must not be read.
   */
  #opened: Opened
  /** Whether LevelDB rejects every write until it is reopened. */
  #mustReopen = false
  /** Set once a write has failed. It may have left part of a record in the journal, which would hide later writes. */
  #failure: { readonly error: unknown } | null = null

  private constructor(location: string, tuning: Tuning, opened: Opened, reserve: ReserveOptions) {
    this.location = location
    this.#tuning = tuning
    this.#opened = opened
    this.tables = levelTables(location, {
      ...reserve,
      level: () => this.reader,
      tableBytes: tuning.maxFileSize,
      around: (compact) => this.#opened.journal.compact(compact),
    })
  }

  /** Opens the database in `location`, or creates one. @throws RaftError RAFT_CORRUPTION, RAFT_STORAGE; LevelDB's errors */
  static async open(location: string, options: GuardedLevelOptions): Promise<GuardedLevel> {
    const { cacheBytes, verifiedBytes, reserveBytes } = options
    // Fail before this start is counted as a crash.
    await loadLevel('LevelState')
    await ensureDirectory(location)
    const maxFileSize = tableBytesFor(await volumeSpaceOf(location), TUNING.maxFileSize, { bytes: reserveBytes })
    const tuning = { ...TUNING, maxFileSize, writeBufferSize: maxFileSize, cacheSize: cacheBytes }
    const crashes = await retryOnExhaustion(() => crashesIn(location))
    const isSuspect = crashes >= MAX_CRASHES
    if (isSuspect) {
      const text = `The LevelState in '${location}' was not closed ${crashes} times in a row, so this start verifies all its tables`
      process.emitWarning(text, 'HeliosRaftWarning')
    }
    // Verify the files again for each attempt to open the database, because a failed attempt may have changed them.
    const opened = await retryOnExhaustion(async () => {
      const verified = await verify(location, isSuspect ? Number.POSITIVE_INFINITY : verifiedBytes)
      await writeFile(join(location, STARTS), '.'.repeat(isSuspect ? 1 : crashes + 1))
      return await openVerified(location, verified, tuning)
    }, lacksFiles)
    return new GuardedLevel(location, tuning, opened, options)
  }

  get reader(): Level<string, Buffer> {
    return this.#opened.level
  }

  async write(operations: readonly Operation[], { isBulkLoad = false }: WriteOptions = {}): Promise<void> {
    if (this.#failure !== null) throw this.#failure.error
    // A write that failed for lack of file descriptors has not reached the disk, so it is safe to retry.
    await retryOnExhaustion(async () => {
      if (this.#mustReopen) await this.#reopen()
      const { level, journal } = this.#opened
      try {
        if (isBulkLoad) {
          await journal.run(() => writeEncoded(level, operations, { sync: true }))
        } else {
          await journal.commit((number, options) =>
            writeEncoded(level, [...operations, countOperation(number)], options),
          )
        }
      } catch (error) {
        this.#mustReopen = lacksFiles(error)
        if (!this.#mustReopen) this.#failure = { error }
        throw error
      }
    }, lacksFiles)
  }

  async close(): Promise<void> {
    await this.#closeFiles()
    await retryOnExhaustion(() => rm(join(this.location, STARTS), { force: true }))
  }

  async destroy(): Promise<void> {
    await this.close()
    await retryOnExhaustion(() => rm(this.location, { recursive: true, force: true }))
  }

  async #closeFiles(): Promise<void> {
    try {
      await this.#opened.journal.checkJournal()
      await this.reader.close()
    } finally {
      await this.#opened.journal.close()
    }
  }

  async #reopen(): Promise<void> {
    // Check for free file descriptors before closing the database, so that reads keep working during a shortage.
    await needDescriptors(this.location, OPENING_FILES)
    await this.#closeFiles()
    this.#opened = await openVerified(this.location, await verify(this.location, 0), this.#tuning)
    this.#mustReopen = false
  }
}

async function crashesIn(folder: string): Promise<number> {
  const { length } = await readFile(join(folder, STARTS)).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return []
    throw error
  })
  return length
}

/** Verifies the files of a closed database. Resolves to null if the folder has no database yet. */
export async function verify(folder: string, verifiedBytes: number): Promise<VerifiedJournals | null> {
  if (!(await hasDatabase(folder).catch(failDamaged))) return null
  return await verifyDatabase(folder, verifiedBytes, { folder }, { verifiesIndexes: true }).catch(failDamaged)
}

async function openVerified(folder: string, verified: VerifiedJournals | null, tuning: Tuning): Promise<Opened> {
  const options = { ...tuning, keyEncoding: 'utf8', valueEncoding: 'buffer' }
  const level = await openWithJournals<string, Buffer>(folder, verified, options).catch(failDamaged)
  try {
    const flush = (): Promise<void> => flushLevel(level)
    return { level, journal: new JournalWriter(folder, await newestJournal(folder), { lock: NO_LOCK, flush }) }
  } catch (error) {
    await level.close()
    throw error
  }
}

/**
 * Rethrows an error. For a damaged file, it removes the recovery advice meant for a log store from the message, because
 * the node adds its own advice for a damaged state machine.
 */
export function failDamaged(error: unknown): never {
  throw error instanceof DamagedFile ? new RaftError('RAFT_CORRUPTION', `'${error.path}': ${error.reason}`) : error
}

/** Returns the operation that ends a batch and records its sequence number. */
function countOperation(number: number): Operation {
  return { type: 'put', key: String.fromCharCode(...COUNT_KEY), value: countRecord(number) }
}
