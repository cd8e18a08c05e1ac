// Stores the keys and values of a LevelState, and implements `StateDisk`. Writes are buffered, and each commit stores
// them and its receipt as one batch. A restore fills a new database, which becomes the current one at the next commit.
import type { LogIndex } from '../../core/types.js'
import { RaftError, textOf } from '../../errors.js'
import type { StateCommit, StateDisk, StateOpenContext } from '../../interfaces/state-disk.js'
import { retryOnExhaustion } from '../../stores/files/exhaustion.js'
import { lacksFiles } from '../../stores/level/failures.js'
import { hasCode } from '../../values.js'
import { fromReadError, isShortage, notOpenError } from '../errors.js'
import { ALL_KEYS } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { ChangeLog, type Writes } from './change-log.js'
import type { Database, Databases, Operation } from './database.js'
import { Generations } from './generations.js'
import {
  addRecords,
  corruptionError,
  decodeSummary,
  encodeSummary,
  nextHash,
  receiptKey,
  RECEIPTS,
  type Sealed,
  type Summary,
  SUMMARY_KEY,
} from './records.js'
import { decodeSnapshot, encodeSnapshot } from './snapshot-format.js'
import { type Layer, lookUpMany, lookUpSync, View } from './view.js'
import { ViewBudget } from './view-budget.js'
import { WriteBuffer } from './write-buffer.js'

export interface LevelStoreOptions {
  readonly databasesIn: (folder: string | undefined) => Databases
  readonly feedBytes: number
}

/** The store's resources between `open` and `close`. */
interface Opened {
  readonly databases: Databases
  readonly reportCorruption: StateOpenContext['reportCorruption']
  database: Database
  /** The database that holds the last commit. After a restore, it is the old database until the next commit. */
  committed: Database
  /** The write buffers, newest first: one takes new writes, and another exists while a commit is storing it. */
  layers: readonly [Layer, ...Layer[]]
  receiptKeys: string[]
}

export class LevelStore {
  readonly changes: ChangeLog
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
  readonly #generations = new Generations()
  readonly #views = new ViewBudget()
  #opened: Opened | null = null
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

  /** Applies the writes of one log entry. */
  write(index: LogIndex, writes: Writes): void {
    if (writes.size === 0) return
    const [{ buffer }] = this.#required().layers
    let { hash } = this.#summary
    for (const [key, sealed] of writes) {
      buffer.set(key, sealed)
      hash = nextHash(hash, key, sealed)
    }
    this.#summary = { hash, index }
    this.changes.add(this.#summary, writes)
  }

  /** Reads a key synchronously. @throws LevelError */
  getSync(key: string): Sealed | undefined {
    const opened = this.#required()
    try {
      return lookUpSync(opened.database.reader, opened.layers, key)
    } catch (error) {
      throw this.#failure(opened, error)
    }
  }

  /**
   * Reads the keys' values at the time of the call, or later if it must wait for a file descriptor.
   * @throws LevelError
   */
  getMany(keys: readonly string[]): Promise<(Sealed | undefined)[]> {
    return retryOnExhaustion(async () => {
      const opened = this.#required()
      try {
        return await lookUpMany(opened.database.reader, opened.layers, keys)
      } catch (error) {
        throw this.#failure(opened, error)
      }
    }, isShortage)
  }

  /** Returns a point-in-time view for a client, unless the limits on open views are reached. @throws LevelError */
  clientView(): View {
    const refusal = this.#views.refusal(buffersOf(this.#required().layers))
    if (refusal === null) return this.view()
    this.refusals.overloads += 1
    throw refusal
  }

  /**
   * Returns a point-in-time view, ignoring the limits on open views, so that clients can't block the state machine.
   * @param pending - writes that the view shows on top
   * @throws LevelError
   */
  view(pending?: WriteBuffer): View {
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
    try {
      const view = new View(database.reader, layers, this.#summary, { failure, release })
      this.#views.add(buffers)
      this.#generations.hold(database)
      return view
    } catch (error) {
      throw failure(error)
    }
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const view = this.view()
    try {
      yield* encodeSnapshot(view.pages(ALL_KEYS), this.#summary)
    } finally {
      view.close()
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const opened = this.#required()
    const next = this.#generations.hold(await opened.databases.openNext().catch(failRestore))
    try {
      this.#summary = await fill(next, chunks)
    } catch (error) {
      this.#generations.release(next)
      throw error
    }
    if (opened.database !== opened.committed) this.#generations.release(opened.database)
    opened.database = next
    opened.layers = [{ buffer: new WriteBuffer() }]
    opened.receiptKeys = []
    this.changes.reset(this.#summary)
  }

  async #open({ folder, reportCorruption }: StateOpenContext): Promise<Uint8Array[]> {
    const databases = this.#databasesIn(folder)
    const database = this.#generations.hold(await databases.openCurrent())
    const { reader } = database
    const [[summary], receipts] = await retryOnExhaustion(
      async () => [await reader.getMany([SUMMARY_KEY]), await reader.iterator(RECEIPTS).all()] as const,
      lacksFiles,
    )
    if ((summary === undefined) !== (receipts.length === 0)) throw corruptionError()
    this.#summary = summary === undefined ? { hash: 0, index: 0 } : decodeSummary(summary)
    const layers = [{ buffer: new WriteBuffer() }] as const
    const receiptKeys = receipts.map(([key]) => key)
    this.#opened = { databases, reportCorruption, database, committed: database, layers, receiptKeys }
    this.changes.reset(this.#summary)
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
    stored.buffer.forEach((key, sealed) => addRecords(operations, key, sealed))
    const lastExpendable = receiptKey(keepAfter)
    for (const key of receiptKeys) if (key <= lastExpendable) operations.push({ type: 'del', key })
    opened.receiptKeys = [...receiptKeys.filter((key) => key > lastExpendable), receiptKey(index)]
    operations.push({ type: 'put', key: receiptKey(index), value: Buffer.from(receipt) })
    operations.push({ type: 'put', key: SUMMARY_KEY, value: encodeSummary(this.#summary) })
    await database.write(operations)
    opened.layers = [next]
    if (database === committed) return
    await opened.databases.makeCurrent(database)
    opened.committed = database
    this.#generations.release(committed)
  }

  async #close(): Promise<void> {
    this.#opened = null
    this.changes.reset(this.#summary)
    await this.#generations.close()
  }

  #required(): Opened {
    if (this.#opened === null) throw notOpenError()
    return this.#opened
  }

  #failure(opened: Opened, error: unknown, isCurrent = true): unknown {
    if (opened !== this.#opened) return notOpenError()
    // Report corruption here, because the node sees only errors thrown by `apply`, not those of a query.
    if (isCurrent && hasCode(error, 'LEVEL_CORRUPTION')) opened.reportCorruption(error)
    return fromReadError(error)
  }
}

function buffersOf(layers: readonly Layer[]): WriteBuffer[] {
  return layers.map(({ buffer }) => buffer)
}

/** Writes a snapshot's entries into an empty database, a page at a time. */
async function fill(database: Database, chunks: AsyncIterable<Uint8Array>): Promise<Summary> {
  let operations: Operation[] = []
  let bytes = 0
  const summary = await decodeSnapshot(chunks, async (entries) => {
    for (const [key, sealed] of entries) {
      // Copy the value, because the stream may reuse its chunks.
      addRecords(operations, key, Buffer.from(sealed))
      bytes += key.length + sealed.length
      if (bytes < LEVEL_LIMITS.pageBytes && operations.length < 2 * LEVEL_LIMITS.pageEntries) continue
      await database.write(operations).catch(failRestore)
      operations = []
      bytes = 0
    }
  })
  await database.write(operations).catch(failRestore)
  return summary
}

/**
 * Throws RAFT_STORAGE for a failed restore, so that the node doesn't report a full disk as a bug in the state machine.
 */
function failRestore(cause: unknown): never {
  const text = `a LevelState could not write the snapshot that it restores: ${textOf(cause)}`
  throw new RaftError('RAFT_STORAGE', `${text}; fix the disk or free space on it, then restart`, { cause })
}
