// Writes to an open LevelDB, one write at a time, and numbers the durable ones. Does what LevelDB leaves undone: it
// records how far the log has got, and on macOS it syncs the journal. LevelDB switches to another journal only on a
// write or a requested compaction, so while neither happens, the newest one has the last write.
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode } from '../../values.js'
import type { DirectoryLock } from '../files/directory-lock.js'
import { syncDirectory } from '../files/directory.js'
import { retryOnExhaustion } from '../files/exhaustion.js'
import { Serial } from '../serial.js'
import { journalName, journalsAmong } from './file-names.js'
import { type HighWaterMark, HighWaterMarkFile } from './high-water-mark.js'

/** Minimum time between two notes, ms. After a crash only a write of that time can go missing unnoticed. */
const NOTE_MS = 1_000

export interface JournalWriterOptions {
  /** @defaultValue that of this process */
  readonly platform?: NodeJS.Platform
  /** Makes the content of a file durable. @defaultValue Node's sync */
  readonly syncFile?: (path: string) => Promise<void>
}

/** Runs what writes into the directory, as long as that is still this process's. */
type Guard = Pick<DirectoryLock, 'guard'>

export class JournalWriter {
  readonly #folder: string
  readonly #lock: Guard
  readonly #syncsItself: boolean
  readonly #syncFile: (path: string) => Promise<void>
  readonly #serial = new Serial()
  readonly #reached: HighWaterMarkFile
  /** Number of the last durable write. */
  #write = 0
  /** A journal that was the newest one before that write, or has it. */
  #journal: number
  /** Whether nothing was written after it. */
  #isLast = false
  /** Calls of `compact` that are under way. */
  #compactions = 0
  #notedWrite = 0
  #syncedJournal = 0
  #timer: NodeJS.Timeout | null = null
  #noting: Promise<void> = Promise.resolve()
  #isClosed = false

  /** For a database that was opened a moment ago, whose newest journal is `journal`. */
  constructor(
    folder: string,
    journal: number,
    { lock, platform = process.platform, syncFile = syncWhole }: JournalWriterOptions & { readonly lock: Guard },
  ) {
    this.#lock = lock
    this.#folder = folder
    this.#journal = journal
    this.#reached = new HighWaterMarkFile(folder)
    // LevelDB calls `fsync` there, which leaves the bytes in the cache of the drive. Node's sync has that emptied, but
    // perhaps not for a file that `fsync` has written already.
    this.#syncsItself = platform === 'darwin'
    this.#syncFile = syncFile
  }

  /** Has `write` write a batch with the next number. It is durable when this resolves. */
  async commit(write: (number: number, options: { readonly sync: boolean }) => Promise<void>): Promise<void> {
    await this.run(async () => {
      const staysNewest = this.#compactions === 0
      await write(this.#write + 1, { sync: !this.#syncsItself })
      if (this.#syncsItself) await this.#syncJournals(staysNewest)
      this.#write += 1
      this.#isLast = staysNewest
    })
    this.#timer ??= setTimeout(() => {
      this.#timer = null
      this.#noting = this.#note()
    }, NOTE_MS).unref()
  }

  /** Runs what writes without being durable. */
  async run(work: () => Promise<void>): Promise<void> {
    await this.#serial.run(async () => {
      this.#isLast = false
      await this.#lock.guard(work)
    })
  }

  /** Runs a compaction concurrently with the writes. At some point during it LevelDB begins another journal. */
  async compact(work: () => Promise<void>): Promise<void> {
    await this.run(async () => {
      this.#compactions += 1
    })
    try {
      await work()
    } finally {
      this.#compactions -= 1
    }
  }

  /** Records the last durable write, after the database was closed. Idempotent. */
  async close(): Promise<void> {
    // Once the database has been reopened, its newest journal is one that never had that write.
    if (this.#isClosed) return
    this.#isClosed = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    await this.#noting
    await this.#note()
    await this.#reached.close().catch(() => undefined)
  }

  /** A log does without notes where there is no room for them. The next write says what else is wrong with the disk. */
  async #note(): Promise<void> {
    try {
      const reached = await this.#serial.run(() => this.#reachedNow())
      if (reached.write === this.#notedWrite) return
      // Only once for each write, because `#journal` may be newer than that write from now on.
      this.#notedWrite = reached.write
      await this.#lock.guard(() => this.#reached.note(reached))
    } catch {
      // What was noted before is still true.
    }
  }

  async #reachedNow(): Promise<HighWaterMark> {
    // Without waiting for a descriptor, because writes would wait, too.
    const newest = newestOf(await readdir(this.#folder))
    const journal = this.#isLast ? newest : this.#journal
    this.#journal = newest
    return { journal, write: this.#write }
  }

  async #syncJournals(isInNewest: boolean): Promise<void> {
    const names = await retryOnExhaustion(() => readdir(this.#folder))
    const newest = newestOf(names)
    for (const journal of isInNewest ? [newest] : journalsAmong(names)) {
      await this.#syncFile(join(this.#folder, journalName(journal))).catch((error: unknown) => {
        // LevelDB removes a journal when its content is in a table.
        if (isInNewest || !hasCode(error, 'ENOENT')) throw error
      })
    }
    if (newest !== this.#syncedJournal) await syncDirectory(this.#folder)
    this.#syncedJournal = newest
  }
}

/** Of an open database. */
export async function newestJournal(folder: string): Promise<number> {
  return newestOf(await retryOnExhaustion(() => readdir(folder)))
}

function newestOf(names: readonly string[]): number {
  const newest = journalsAmong(names).at(-1)
  if (newest === undefined) throw new Error('LevelDB has no journal')
  return newest
}

/** On macOS Node also has the drive empty its cache. */
async function syncWhole(path: string): Promise<void> {
  const file = await retryOnExhaustion(() => open(path, 'r+'))
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}
