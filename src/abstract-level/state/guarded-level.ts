// The LevelDB of a state, with the same safeguards as the LevelDB log store: files are verified before opening, writes
// are numbered so that a lost write is detected, and the database is reopened after file descriptors ran out (H78, H81,
// H85).
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { RaftError } from '../../errors.js'
import { ensureDirectory, syncDirectory } from '../../stores/files/directory.js'
import { needDescriptors, retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { countOperation } from '../../stores/level/counted-batch.js'
import { DamagedFile, hasDatabase, verifyDatabase } from '../../stores/level/directory-guard.js'
import { lacksFiles, OPENING_FILES } from '../../stores/level/failures.js'
import { JournalWriter, newestJournal } from '../../stores/level/journal-writer.js'
import { hasCode } from '../../values.js'
import { notOpenError } from '../errors.js'
import type { Database, Operation } from './database.js'

export interface GuardedLevelOptions {
  /** Size of LevelDB's cache of uncompressed blocks. */
  readonly cacheBytes: number
  /**
   * Total size of the tables that are fully verified at startup. In other tables, only the index and the filter are
   * verified.
   */
  readonly verifiedBytes: number
}

const MIB = 1024 * 1024
const TUNING = {
  // LevelDB keeps up to two write buffers in memory, and a start replays them.
  writeBufferSize: 16 * MIB,
  // LevelDB keeps up to 1,000 tables open, each with an index of its blocks in memory.
  maxFileSize: 16 * MIB,
  // Small blocks are faster to decompress on a cache miss, but need a larger index.
  blockSize: 8 * 1024,
}
/** A file that counts crashes: each start appends one byte, and a clean close or a full verification resets it. */
const STARTS = 'unclosed-starts'
/** LevelDB aborts the process on some damaged blocks, so after this many crashes in a row every table is verified. */
const MAX_CRASHES = 5
/** The database needs no lock of its own, because the node locks the directory and stops if it loses that lock. */
const NO_LOCK = { guard: <T>(write: () => Promise<T>): Promise<T> => write() }

export class GuardedLevel implements Database {
  readonly reader: Level<string, Buffer>
  readonly location: string
  #journal: JournalWriter | null = null
  /** Whether LevelDB rejects every write until it is reopened. */
  #mustReopen = false

  private constructor(location: string, cacheSize: number) {
    this.location = location
    this.reader = new Level(location, { ...TUNING, cacheSize, keyEncoding: 'utf8', valueEncoding: 'buffer' })
  }

  /** Opens the database in `location`, or creates one. @throws RaftError RAFT_CORRUPTION, RAFT_STORAGE; LevelDB's errors */
  static async open(location: string, { cacheBytes, verifiedBytes }: GuardedLevelOptions): Promise<GuardedLevel> {
    await ensureDirectory(location)
    await retryOnExhaustion(() => verifyAtStart(location, verifiedBytes), lacksFiles)
    return await retryOnExhaustion(async () => {
      // Construct the database only after verifying its files, because a Level opens itself on construction.
      const database = new GuardedLevel(location, cacheBytes)
      await database.#open().catch(async (error: unknown) => {
        await database.#closeFiles()
        throw error
      })
      return database
    }, lacksFiles)
  }

  async write(operations: readonly Operation[]): Promise<void> {
    // A write that failed for lack of file descriptors has not reached the disk, so it is safe to retry.
    await retryOnExhaustion(async () => {
      if (this.#mustReopen) await this.#reopen()
      try {
        await (this.#journal as JournalWriter).commit((number, options) =>
          writeEncoded(this.reader, [...operations, countOperation(number)], options),
        )
      } catch (error) {
        this.#mustReopen = lacksFiles(error)
        throw error
      }
    }, lacksFiles)
    // Sync the directory, because the write may have created a journal file whose directory entry LevelDB doesn't sync.
    await syncDirectory(this.location)
  }

  async close(): Promise<void> {
    await this.#closeFiles()
    await rm(join(this.location, STARTS), { force: true })
  }

  async destroy(): Promise<void> {
    await this.close()
    await retryOnExhaustion(() => rm(this.location, { recursive: true, force: true }))
  }

  async #open(): Promise<void> {
    await this.reader.open()
    // Make the journal's directory entry durable, because startup verification treats a missing journal as corruption.
    await syncDirectory(this.location)
    this.#journal = new JournalWriter(this.location, await newestJournal(this.location), { lock: NO_LOCK })
  }

  async #closeFiles(): Promise<void> {
    try {
      await this.reader.close()
    } finally {
      await this.#journal?.close()
    }
  }

  async #reopen(): Promise<void> {
    // Check for free file descriptors before closing the database, so that reads keep working during a shortage.
    await needDescriptors(this.location, OPENING_FILES)
    await this.#closeFiles()
    await verify(this.location, 0)
    await this.#open()
    this.#mustReopen = false
  }
}

/**
 * Calls classic-level's implementation of `batch`. The public method copies each operation to encode it, which took 40 %
 * of a follower's processor time, and these are encoded already.
 */
export function writeEncoded(
  level: Level<string, Buffer>,
  operations: readonly Operation[],
  options: object,
): Promise<void> {
  // classic-level's native code doesn't check that the database is open.
  if (level.status !== 'open') throw notOpenError()
  return (level as unknown as { _batch(...given: unknown[]): Promise<void> })._batch(operations, options)
}

async function verifyAtStart(folder: string, verifiedBytes: number): Promise<void> {
  const path = join(folder, STARTS)
  const { length: crashes } = await readFile(path).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return []
    throw error
  })
  const isSuspect = crashes >= MAX_CRASHES
  if (isSuspect) {
    const text = `The LevelState in '${folder}' was not closed ${crashes} times in a row, so this start verifies all its tables`
    process.emitWarning(text, 'HeliosRaftWarning')
  }
  await verify(folder, isSuspect ? Number.POSITIVE_INFINITY : verifiedBytes)
  await writeFile(path, '.'.repeat(isSuspect ? 1 : crashes + 1))
}

async function verify(folder: string, verifiedBytes: number): Promise<void> {
  try {
    if (await hasDatabase(folder)) await verifyDatabase(folder, verifiedBytes, { folder }, { verifiesIndexes: true })
  } catch (error) {
    // Drop the log store's advice from the message, because the node adds advice for a damaged state.
    throw error instanceof DamagedFile ? new RaftError('RAFT_CORRUPTION', `'${error.path}': ${error.reason}`) : error
  }
}
