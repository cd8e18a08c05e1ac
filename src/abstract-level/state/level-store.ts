// Stores the keys and values of a LevelState, and implements `StateDisk`. Writes are buffered. Each commit stores them
// in one batch, together with the node's record of that commit (the receipt). A restore fills a new database, which
// becomes the current one at the next commit.
import type { StateCommit, StateDisk, StateOpenContext } from '../../interfaces/state-disk.js'
import type { ProgressLog, ReserveOptions } from '../../node/layer-access.js'
import { ignore } from '../../base/promises.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { readAhead } from '../../stores/files/read-ahead.js'
import { lacksFiles } from '../../stores/level/failures.js'
import { hasCode } from '../../base/values.js'
import { fromReadError, isShortage, notOpenError } from '../errors.js'
import { ALL_KEYS, databaseOf, type Range, splitKey } from '../keys.js'
import { failRestore, loadSnapshot } from './bulk-load.js'
import { Catalog } from './catalog.js'
import { ChangeLog } from './change-log.js'
import type { Database, Databases, LevelOpenContext, Operation } from './database.js'
import { DELETED_RANGES_KEY, type Span } from './deleted-ranges.js'
import type { Draft } from './draft.js'
import { readValue, type Value } from './extended-values.js'
import { Generations } from './generations.js'
import { recordChanges } from './history.js'
import { hasOverlays, MergedView } from './merged-view.js'
import type { Direction } from './pinned-scan.js'
import {
  addRecords,
  CHECKSUMS,
  corruptionError,
  decodeSummary,
  encodeSummary,
  fencedOperation,
  nextHash,
  receiptKey,
  RECEIPTS,
  type Sealed,
  type Summary,
  SUMMARY_KEY,
  VALUES,
} from './records.js'
import { Scrubber } from './scrubber.js'
import { encodeSnapshot } from './snapshot-format.js'
import { CHUNKS, EXTENDED } from './system-keys.js'
import { VersionedDatabase } from './versioned-database.js'
import { type Layer, lookUpMany, lookUpSync, View } from './view.js'
import { ViewBudget } from './view-budget.js'
import { WriteBuffer } from './write-buffer.js'

const HISTORY_STARTED = 'History for change feeds started. Remove it with retentionBytes: 0'

export interface LevelStoreOptions {
  readonly databasesIn: (folder: string | undefined, reserve: ReserveOptions) => Databases
  readonly feedBytes: number
}

/** The store's resources between `open` and `close`. */
interface Opened {
  readonly databases: Databases
  readonly reportCorruption: StateOpenContext['reportCorruption']
  readonly log: ProgressLog
  readonly reportBuffered: (sizeBytes: number) => void
  database: VersionedDatabase
  /** The database that holds the last commit. After a restore, it is the old database until the next commit. */
  committed: VersionedDatabase
  /** The write buffers, newest first: one takes new writes, and another exists while a commit is storing it. */
  layers: readonly [Layer, ...Layer[]]
  receiptKeys: string[]
  /** Called when the next commit ends, or the store closes. */
  readonly commitWaiters: (() => void)[]
}

export class LevelStore {
  readonly changes: ChangeLog
  catalog: Catalog = new Catalog()
  /** The timestamp of the last entry that was applied since the store was constructed. */
  logTime = 0
  /** Called when the store has been opened, restored or closed. */
  onReset: () => void = ignore
  /**
   * Whether write commands are known to reach this state unchanged. Until then the `LevelState` must propose no
   * maintenance command: a wrapper or subclass might pass that command to `execute`, which would stop every node.
   */
  isReachable = false
  readonly #reachable = Promise.withResolvers<void>()
  /** Resolves when `isReachable` is set. */
  readonly reachable: Promise<void> = this.#reachable.promise
  /** The calls of this process that were refused, by cause. */
  readonly refusals: Record<'overloads' | 'conflicts' | 'feedGaps', number> = {
    overloads: 0,
    conflicts: 0,
    feedGaps: 0,
  }
  readonly disk: StateDisk = {
    open: (context) => this.#open(context),
    commit: (commit) => this.#commit(commit),
    close: () => this.#close(),
  }
  readonly #databasesIn: LevelStoreOptions['databasesIn']
  readonly #generations = new Generations<VersionedDatabase>()
  readonly #views = new ViewBudget()
  #opened: Opened | null = null
  #scrubber: Scrubber | undefined
  #summary: Summary = { hash: 0, index: 0 }

  constructor({ databasesIn, feedBytes }: LevelStoreOptions) {
    this.#databasesIn = databasesIn
    this.changes = new ChangeLog(feedBytes)
  }

  get isOpen(): boolean {
    return this.#opened !== null
  }

  /** A token that changes whenever the store is closed or opened, so that callers can detect a reopening. */
  get opening(): object | null {
    return this.#opened
  }

  get summary(): Summary {
    return this.#summary
  }

  get viewUsage(): { readonly openViews: number; readonly viewBytes: number } {
    return { openViews: this.#views.count, viewBytes: this.#views.bytesBesides(buffersOf(this.#opened?.layers ?? [])) }
  }

  log(fields: object, message: string): void {
    this.#opened?.log(fields, message)
  }

  markReachable(): void {
    if (!this.isReachable) this.#reachable.resolve()
    this.isReachable = true
  }

  /**
   * Makes the writes of one log entry take effect. If this method throws, no write has taken effect.
   * @throws LevelError
   */
  write(draft: Draft): void {
    const { layers, reportBuffered } = this.#required()
    const { changes, upload } = draft
    const { summary, databases } = summarize(draft, this.#summary)
    if (!draft.catalog.isPlain) recordChanges(draft, databases, summary)
    draft.finish()
    const [{ buffer }] = layers
    const bufferedBytes = buffer.sizeBytes
    for (const [key, sealed] of draft.records) buffer.set(key, sealed)
    if (draft.records !== changes) reportBuffered(buffer.sizeBytes - bufferedBytes)
    if (draft.catalog.format !== this.catalog.format) {
      this.log({ format: draft.catalog.format }, 'LevelState upgraded its format')
    }
    for (const [prefix, { history }] of draft.catalog.edits) {
      if (history !== null && this.catalog.infoOf(prefix).history === null) {
        this.log({ database: splitKey(prefix).database, retentionBytes: history.retentionBytes }, HISTORY_STARTED)
      }
    }
    this.catalog = draft.catalog.publish()
    this.logTime = draft.timestamp
    this.#summary = summary
    if (databases.length > 0) this.changes.add(summary, databases, upload === null ? changes : null)
  }

  /** Reads a key's value synchronously. @throws LevelError */
  getSync(key: string): Value | undefined {
    return readValue(key, this.catalog, (each) => this.readRecord(each))
  }

  /** Reads one record synchronously, ignoring the overlays. @throws LevelError */
  readRecord(key: string): Sealed | undefined {
    const opened = this.#required()
    try {
      return lookUpSync(opened.database, opened.layers, key)
    } catch (error) {
      throw this.#failure(opened, error)
    }
  }

  /**
   * Reads the values that the keys have at the time of the call. If the read must wait for a free file descriptor, it
   * may return later values.
   * @param keysOnly - see `MergedView.getMany`
   * @throws LevelError
   */
  getMany(keys: readonly string[], keysOnly: boolean = false): Promise<(Value | undefined)[]> {
    return retryOnExhaustion(async () => {
      const opened = this.#required()
      if (hasOverlays(this.catalog, keys)) {
        const view = this.#merged()
        return await view.getMany(keys, keysOnly).finally(() => view.close())
      }
      try {
        return await lookUpMany(opened.database, opened.layers, keys)
      } catch (error) {
        throw this.#failure(opened, error)
      }
    }, isShortage)
  }

  /** Returns a view for an application, unless the limits on open views are reached. @throws LevelError */
  clientView(scan?: Direction): MergedView {
    const refusal = this.#views.refusal(buffersOf(this.#required().layers))
    if (refusal === null) return this.#merged(scan)
    this.refusals.overloads += 1
    throw refusal
  }

  /**
   * Returns a point-in-time view. It ignores the limits on open views, so that clients that hold many views can't block
   * the state machine.
   * @param scan - if given, the caller promises to read only ranges, in this direction and one page at a time
   * @param pending - uncommitted writes that the view shows in addition to the stored data
   * @throws LevelError
   */
  view(scan?: Direction, pending?: WriteBuffer): View {
    const opened = this.#required()
    const { database } = opened
    const buffers = [...(pending === undefined ? [] : [pending]), ...buffersOf(opened.layers)]
    const layers = buffers.map((buffer) => ({ buffer, epoch: buffer.pin() }))
    // Damage in a database that a restore has replaced is no reason to stop the node.
    const failure = (error: unknown): unknown => this.#failure(opened, error, database === opened.database)
    const release = (): void => {
      this.#views.remove(buffers)
      this.#generations.release(database)
    }
    this.#views.add(buffers)
    this.#generations.hold(database)
    return new View(database.pin(scan), layers, this.#summary, { failure, release })
  }

  /** Estimates the bytes that the table files use for a range of keys. @throws LevelError */
  async approximateSize({ gte, lt }: Pick<Range, 'gte' | 'lt'>): Promise<number> {
    const opened = this.#required()
    const { tables } = opened.database.database
    if (tables === undefined) return 0
    try {
      const prefixes = this.#tablesOf(gte).flatMap((table) => [VALUES + table, CHECKSUMS + table])
      const sizes = await Promise.all(prefixes.map((prefix) => tables.sizeOf(prefix + gte, prefix + lt)))
      return sizes.reduce((sum, size) => sum + size)
    } catch (error) {
      throw this.#failure(opened, error)
    }
  }

  /** Compacts the keys `first..last`, once the writes applied so far are committed. @throws LevelError */
  async compactRange({ first, last }: Span): Promise<void> {
    const opened = this.#required()
    const { database } = opened
    const buffers = buffersOf(opened.layers).filter(({ sizeBytes }) => sizeBytes > 0)
    while (opened === this.#opened && opened.layers.some(({ buffer }) => buffers.includes(buffer))) {
      await new Promise<void>((resolve) => opened.commitWaiters.push(resolve))
    }
    try {
      for (const table of first <= last ? this.#tablesOf(first) : []) {
        // The key of a chunk continues after the key of its value.
        const end = table === CHUNKS ? last + ALL_KEYS.lt : last
        await database.compactor?.compact({ first: VALUES + table + first, last: VALUES + table + end })
      }
    } catch (error) {
      // A restore has replaced the database with one that holds no deleted data.
      if (database === opened.database) throw this.#failure(opened, error)
    }
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const view = this.view(ALL_KEYS)
    try {
      yield* encodeSnapshot(readAhead(view.pages(ALL_KEYS), 1), this.#summary, this.catalog.format)
    } finally {
      view.close()
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const opened = this.#required()
    const next = this.#hold(await opened.databases.openNext().catch(failRestore), opened)
    try {
      const summary = await loadSnapshot(next.database, chunks)
      this.catalog = await retryOnExhaustion(() => Catalog.load(next), lacksFiles).catch(failRestore)
      this.#summary = summary
    } catch (error) {
      this.#generations.release(next)
      throw error
    }
    if (opened.database !== opened.committed) this.#generations.release(opened.database)
    opened.database = next
    opened.layers = [{ buffer: new WriteBuffer() }]
    opened.receiptKeys = []
    this.#startScrubber(opened)
    this.#reset()
  }

  async #open(context: LevelOpenContext): Promise<Uint8Array[]> {
    const { reportCorruption, logProgress: log = ignore, reportBuffered = ignore } = context
    const databases = context.simulatedDatabases?.() ?? this.#databasesIn(context.folder, context)
    const database = this.#hold(await databases.openCurrent(log), { databases, log })
    const { reader } = database.database
    const records = await retryOnExhaustion(
      () => reader.iterator({ gte: SUMMARY_KEY, lte: DELETED_RANGES_KEY }).all(),
      lacksFiles,
    )
    const summary = records.find(([key]) => key === SUMMARY_KEY)?.[1]
    const receipts = records.filter(([key]) => key >= RECEIPTS.gte && key < RECEIPTS.lt)
    if ((summary === undefined) !== (receipts.length === 0)) throw corruptionError()
    this.#summary = summary === undefined ? { hash: 0, index: 0 } : decodeSummary(summary)
    this.catalog = await retryOnExhaustion(() => Catalog.load(database), lacksFiles)
    const layers = [{ buffer: new WriteBuffer() }] as const
    const receiptKeys = receipts.map(([key]) => key)
    const opened = {
      databases,
      reportCorruption,
      log,
      reportBuffered,
      database,
      committed: database,
      layers,
      receiptKeys,
      commitWaiters: [],
    }
    this.#opened = opened
    database.compactor?.resume(records.find(([key]) => key === DELETED_RANGES_KEY)?.[1])
    this.#startScrubber(opened)
    this.#reset()
    return receipts.map(([, receipt]) => receipt)
  }

  async #commit({ index, receipt, keepAfter }: StateCommit): Promise<void> {
    const opened = this.#required()
    const { database, committed, receiptKeys } = opened
    // Swap the write buffer before the first `await`, so that later writes belong to the next commit.
    const [stored] = opened.layers
    const next = { buffer: new WriteBuffer() }
    opened.layers = [next, stored]
    const operations: Operation[] = []
    const { format } = this.catalog
    stored.buffer.forEach((key, sealed) => addRecords(operations, key, sealed, format))
    const lastExpendable = receiptKey(keepAfter)
    for (const key of receiptKeys) if (key <= lastExpendable) operations.push({ type: 'del', key })
    opened.receiptKeys = [...receiptKeys.filter((key) => key > lastExpendable), receiptKey(index)]
    operations.push(fencedOperation(receiptKey(index)))
    operations.push({ type: 'put', key: receiptKey(index), value: Buffer.from(receipt) })
    operations.push({ type: 'put', key: SUMMARY_KEY, value: encodeSummary(this.#summary, format) })
    await database.commit(operations, stored.buffer.keys())
    opened.layers = [next]
    for (const resolve of opened.commitWaiters.splice(0)) resolve()
    if (database === committed) return
    await opened.databases.makeCurrent(database.database)
    opened.committed = database
    this.#generations.release(committed)
  }

  async #close(): Promise<void> {
    for (const resolve of this.#opened?.commitWaiters ?? []) resolve()
    this.#scrubber?.stop()
    this.#opened = null
    this.#reset()
    await this.#generations.close()
  }

  #reset(): void {
    if (this.catalog.header !== null) this.markReachable()
    this.changes.reset(this.#summary)
    this.onReset()
  }

  #merged(scan?: Direction): MergedView {
    return new MergedView(this.view(scan), this.catalog)
  }

  /** Returns the prefixes under which a key's database keeps values. */
  #tablesOf(key: string): readonly string[] {
    return this.catalog.infoOf(databaseOf(key)).isExtended ? ['', EXTENDED, CHUNKS] : ['']
  }

  #hold(database: Database, { databases, log }: Pick<Opened, 'databases' | 'log'>): VersionedDatabase {
    return this.#generations.hold(new VersionedDatabase(database, databases, log))
  }

  #startScrubber(opened: Opened): void {
    if (opened !== this.#opened) return
    const { database, reportCorruption, log } = opened
    const tables = database.database.tables?.list()
    this.#scrubber?.stop()
    this.#scrubber =
      tables && new Scrubber({ tables, readPage: (range, count) => database.page(range, count), reportCorruption, log })
  }

  #required(): Opened {
    if (this.#opened === null) throw notOpenError()
    return this.#opened
  }

  #failure(opened: Opened, error: unknown, isCurrent = true): unknown {
    if (opened !== this.#opened) return notOpenError()
    // Report corruption explicitly, because errors reach the node only from `apply`, not from a query.
    if (isCurrent && hasCode(error, 'LEVEL_CORRUPTION')) opened.reportCorruption(error)
    return fromReadError(error)
  }
}

function buffersOf(layers: readonly Layer[]): WriteBuffer[] {
  return layers.map(({ buffer }) => buffer)
}

/** Returns the state's summary after a draft, and the databases that the draft changes. */
function summarize({ changes, upload, index }: Draft, before: Summary): { summary: Summary; databases: string[] } {
  let { hash } = before
  const databases = new Set<string>()
  let last = '\0'
  for (const [key, sealed] of changes) {
    hash = nextHash(hash, key, sealed)
    if (!key.startsWith(last)) databases.add((last = databaseOf(key)))
  }
  if (upload !== null) {
    hash = nextHash(hash, String(upload.hash), null)
    databases.add(upload.database)
  }
  return { summary: databases.size === 0 ? before : { hash, index }, databases: [...databases] }
}
