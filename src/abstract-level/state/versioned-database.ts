// Lets views (iterators and read snapshots) read a database as it was at an earlier commit, without a long-lived
// LevelDB snapshot (see `fenced-database.ts`). A view that is one commit old reads the state before the last write, so
// short-lived views cost nothing. An older view that reads only ranges gets a `PinnedScan`, while their number is below
// the limit. For all other views, each commit first saves in an `UndoStore` the values that the previous commit
// replaced.
import { textOf } from '../../base/errors.js'
import type { ProgressLog } from '../../node/layer-access.js'
import { ignore } from '../../base/promises.js'
import { Serial } from '../../stores/serial.js'
import { LevelError, notOpenError } from '../errors.js'
import { contains, type Range } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { Compactor } from './compactor.js'
import type { Database, Databases, Operation } from './database.js'
import { FencedDatabase, type ReadPoint } from './fenced-database.js'
import { warnOfLeftover } from './generations.js'
import { type Direction, PinnedScan } from './pinned-scan.js'
import type { Sealed } from './records.js'
import { type UndoCommit, UndoStore } from './undo-store.js'
import { type PageRequest, readPage, withChanges } from './verified-pages.js'
import { type Page, readBounded, readDeletions, readMany, readSync } from './verified-reads.js'

/**
 * Verified reads of committed keys. They may or may not include a commit in progress, so callers must check that
 * commit's write buffer first.
 */
export interface Lookups {
  getSync(key: string): Sealed | undefined
  getMany(keys: readonly string[]): Promise<(Sealed | undefined)[]>
}

/** The committed data that a view reads, without the write buffers. */
export interface Version extends Lookups {
  page(request: PageRequest): Promise<Page>
  /** Declares that only these ranges will still be read. It has no effect unless the view was opened for a scan. */
  narrow(ranges: readonly Range[]): void
  /** Must be called once, after the last read has ended. */
  close(): void
}

/** A view that reads only ranges, in one direction. */
interface Scanner extends Direction {
  /**
   * The version that the scanner reads. It advances with each write that changes no key in the scanner's unread range.
   */
  version: number
}

export class VersionedDatabase implements Lookups {
  readonly database: Database
  /** Undefined for a database in memory. */
  readonly compactor: Compactor | undefined
  readonly #writes = new Serial()
  readonly #fenced: FencedDatabase
  readonly #databases: Pick<Databases, 'openScratch'>
  /** The number of open views of each version, in ascending order. A version is the number of writes so far. */
  readonly #views = new Map<number, number>()
  /** The range-only views (scanners) that were opened too recently to need a `PinnedScan`. */
  readonly #youngScanners = new Set<Scanner>()
  /** The scanners that have a `PinnedScan`. They aren't counted in `#views`. */
  readonly #scans = new Map<Scanner, PinnedScan>()
  /** The unread ranges of each scanner in `#views` that has called `narrow`. */
  readonly #unread = new Map<Scanner, readonly Range[]>()
  #version = 0
  /**
   * The last commit whose write has begun. `keys` is empty unless a view of an earlier version was open at that time.
   */
  #written: { readonly version: number; readonly keys: readonly string[] } = { version: 0, keys: [] }
  #undo: UndoStore | null = null
  #hasEnded = false
  #saving: Promise<void> | null = null
  #deleting: Promise<void> = Promise.resolve()
  /** Set when saving replaced values has failed: views older than `version` can't be read any more. */
  #loss: { readonly version: number; readonly error: unknown } = { version: 0, error: null }

  constructor(database: Database, databases: Pick<Databases, 'openScratch'>, log: ProgressLog) {
    this.database = database
    this.#fenced = new FencedDatabase(database)
    this.#databases = databases
    this.compactor =
      database.tables &&
      new Compactor(database, database.tables, {
        asWrite: (work) => this.#asWrite(work, []),
        pinsTables: () => this.#pinningScans().length > 0,
        releaseTables: async (error) => {
          await Promise.all(this.#pinningScans().map((scan) => scan.abort(error)))
        },
        throughFirstKey: async (range) => (await this.page(range, 1)).range,
        log,
      })
  }

  getSync(key: string, point: ReadPoint = 'latest'): Sealed | undefined {
    return this.#fenced.readSync(point, (reader, snapshot) => readSync(reader, key, snapshot))
  }

  getMany(keys: readonly string[], point: ReadPoint = 'latest'): Promise<(Sealed | undefined)[]> {
    return this.#fenced.read(point, (reader, snapshot) => readMany(reader, keys, snapshot))
  }

  /** Reads a page of the latest data, which may or may not include a commit in progress. */
  page(range: Range, count: number): Promise<Page> {
    return this.#fenced.read('latest', (reader) => readPage(reader, undefined, { range, count }))
  }

  /**
   * Opens a view of the current version, which later commits don't change.
   * @param scan - if given, the caller promises to call only `page`, in this direction and one call at a time
   */
  pin(scan?: Direction): Version {
    const version = this.#version
    const scanner = { version, reverse: scan?.reverse === true }
    this.#views.set(version, (this.#views.get(version) ?? 0) + 1)
    if (scan !== undefined) this.#youngScanners.add(scanner)
    return {
      getSync: (key) => this.#getSyncAt(version, key),
      getMany: (keys) => this.#getManyAt(version, keys),
      page: async (request) => {
        const page = await (this.#scans.get(scanner)?.page(request) ?? this.#pageAt(scanner.version, request))
        this.compactor?.recordRead(page.range)
        return page
      },
      narrow: (ranges) => {
        if (scan !== undefined && !this.#scans.has(scanner)) this.#unread.set(scanner, ranges)
      },
      close: () => {
        // Closing an idle iterator does no I/O, and can't fail.
        void this.#scans.get(scanner)?.close()
        this.#youngScanners.delete(scanner)
        this.#unread.delete(scanner)
        if (this.#scans.delete(scanner)) this.compactor?.onTablesReleased()
        else this.#unpin(scanner.version)
      },
    }
  }

  /**
   * Writes the operations atomically, and resolves once they are durable. Calls never overlap.
   * @param keys - the keys whose values the operations change
   */
  commit(operations: readonly Operation[], keys: readonly string[]): Promise<void> {
    const { compactor, database } = this
    const write = async (): Promise<void> => {
      if (compactor === undefined) return await database.write(operations)
      let record: Operation | undefined
      for await (const deletions of readDeletions(database.reader, operations)) {
        record = compactor.recordDeletions(deletions)
      }
      const added = [...(record === undefined ? [] : [record]), ...compactor.boundsOfWrite()]
      await database.write(added.length === 0 ? operations : operations.concat(added))
    }
    return this.#asWrite(write, keys)
  }

  close(): Promise<void> {
    return this.#end(() => this.database.close())
  }

  destroy(): Promise<void> {
    return this.#end(() => this.database.destroy())
  }

  /** Runs a write, which creates the next version. */
  #asWrite(write: () => Promise<void>, keys: readonly string[]): Promise<void> {
    return this.#writes.run(async () => {
      if (this.#hasEnded) throw notOpenError()
      const version = ++this.#version
      if (this.#hasViewBefore(this.#written.version)) {
        this.#saving = this.#preserveOldViews()
        await this.#saving
        this.#saving = null
      }
      const keepsPrevious = this.#hasViewBefore(version)
      this.#written = { version, keys: keepsPrevious ? keys : [] }
      this.#deleteUnusedUndo()
      await this.#fenced.asWrite(write, { keepsPrevious })
    })
  }

  async #end(end: () => Promise<void>): Promise<void> {
    this.#hasEnded = true
    const ending = this.compactor?.stop().then(end) ?? end()
    await Promise.allSettled([ending, this.#saving])
    this.#deleteUndo()
    await this.#deleting
    await ending
  }

  #getSyncAt(version: number, key: string): Sealed | undefined {
    const { point, undo } = this.#sourcesOf(version)
    let replaced: Sealed | null | undefined
    try {
      replaced = undo?.getSync(key, version)
    } catch (error) {
      failUndo(error)
    }
    return replaced === undefined ? this.getSync(key, point) : (replaced ?? undefined)
  }

  async #getManyAt(version: number, keys: readonly string[]): Promise<(Sealed | undefined)[]> {
    const { point, undo } = this.#sourcesOf(version)
    const values = await this.getMany(keys, point)
    if (undo === undefined) return values
    const replaced = await undo.getMany(keys, version).catch(failUndo)
    return replaced.map((sealed, at) => (sealed === undefined ? values[at] : (sealed ?? undefined)))
  }

  async #pageAt(version: number, request: PageRequest): Promise<Page> {
    const { point, undo } = this.#sourcesOf(version)
    const page = await this.#fenced.read(point, (reader, snapshot) => readPage(reader, snapshot, request))
    if (undo === undefined) return page
    const { values, range } = await undo.page({ ...request, range: page.range }, version).catch(failUndo)
    const entries = page.entries.filter(([key]) => contains(range, key))
    return withChanges({ entries, range }, values.keys(), (key) => values.get(key))
  }

  /**
   * Returns the sources from which a read that starts now gets the data of `version`. The read may consult the undo
   * store later, because further commits neither change nor invalidate what that store returns for an open view.
   */
  #sourcesOf(version: number): { readonly point: ReadPoint; readonly undo: UndoStore | undefined } {
    if (version < this.#loss.version) throw this.#loss.error
    const age = this.#written.version - version
    return { point: age > 0 ? 'previous' : 'latest', undo: age > 1 ? (this.#undo ?? undefined) : undefined }
  }

  #unpin(version: number): void {
    const count = (this.#views.get(version) ?? 0) - 1
    if (count > 0) this.#views.set(version, count)
    else this.#views.delete(version)
    if (this.#saving === null) this.#deleteUnusedUndo()
  }

  #hasViewBefore(version: number): boolean {
    const [oldest = version] = this.#views.keys()
    return oldest < version
  }

  /**
   * Keeps the views from before the last write readable after the next write. If that fails, those views become
   * unreadable, but the commit continues.
   */
  async #preserveOldViews(): Promise<void> {
    const { version, keys } = this.#written
    try {
      this.#pinScans(version, keys)
      const needed = this.#keysForViewsBefore(version, keys)
      if (needed.length > 0) await this.#saveReplaced(version, needed)
    } catch (error) {
      this.#loss = { version, error: undoError(error) }
      for (const view of this.#views.keys()) if (view < version) this.#views.delete(view)
      for (const scanner of this.#youngScanners) if (scanner.version < version) this.#youngScanners.delete(scanner)
      this.#deleteUndo()
    }
  }

  #pinScans(written: number, keys: readonly string[]): void {
    for (const scanner of this.#youngScanners) {
      if (scanner.version >= written) continue
      const unread = this.#unread.get(scanner)
      // A `PinnedScan` keeps replaced tables on the disk, which a `clear` on a nearly full disk can't afford.
      if (unread !== undefined && !keys.some((key) => isInAny(unread, key))) {
        this.#views.set(written, (this.#views.get(written) ?? 0) + 1)
        this.#unpin(scanner.version)
        scanner.version = written
        continue
      }
      this.#youngScanners.delete(scanner)
      if (this.#pinningScans().length >= LEVEL_LIMITS.pinnedScans) continue
      const scan = this.#fenced.readSync('previous', (reader, snapshot) => new PinnedScan(reader, snapshot, scanner))
      this.#scans.set(scanner, scan)
      this.compactor?.onTablesPinned()
      this.#unread.delete(scanner)
      this.#unpin(scanner.version)
    }
  }

  #pinningScans(): PinnedScan[] {
    return [...this.#scans.values()].filter((scan) => !scan.isAborted)
  }

  /** Returns the keys that an older view may still read. A `clear` never needs the keys that it has deleted. */
  #keysForViewsBefore(version: number, keys: readonly string[]): readonly string[] {
    let viewCount = 0
    for (const [view, count] of this.#views) if (view < version) viewCount += count
    const unread = [...this.#unread].filter(
      ([scanner]) => scanner.version < version && this.#views.has(scanner.version),
    )
    if (unread.length < viewCount) return keys
    return keys.filter((key) => unread.some(([, ranges]) => isInAny(ranges, key)))
  }

  async #saveReplaced(version: number, keys: readonly string[]): Promise<void> {
    this.#undo ??= new UndoStore(await this.#databases.openScratch())
    const readReplaced: UndoCommit['readReplaced'] = (some) =>
      readBounded((read) => this.#fenced.read('previous', read), some)
    // Sort the keys, so that neighbours are read from the same cached block.
    await this.#undo.save({ version, keys: keys.toSorted(), readReplaced }, [...this.#views.keys()])
  }

  #deleteUnusedUndo(): void {
    if (this.#undo !== null && !this.#hasViewBefore(this.#written.version - 1)) this.#deleteUndo()
  }

  #deleteUndo(): void {
    const deletion = this.#undo?.destroy().catch(warnOfLeftover)
    this.#deleting = Promise.all([this.#deleting, deletion]).then(ignore)
    this.#undo = null
  }
}

function isInAny(ranges: readonly Range[], key: string): boolean {
  return ranges.some((range) => contains(range, key))
}

function failUndo(error: unknown): never {
  throw undoError(error)
}

/**
 * The error has no `cause`, because the node would mistake corruption of the scratch database for corruption of the
 * state.
 */
function undoError(error: unknown): LevelError {
  const text = `the earlier values that an open iterator or snapshot needs could not be saved or read (${textOf(error)})`
  return new LevelError('LEVEL_IO_ERROR', `${text}: check the disk and its free space, and start the read again`, {
    retryable: true,
  })
}
