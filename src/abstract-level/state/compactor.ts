// Compacts the key ranges of a database in which enough was deleted (see `deleted-ranges.ts`), and those that the
// application asks for. A range is compacted in pieces, one at a time in the whole process, so that compactions occupy
// at most one thread of libuv's pool and `close` waits for at most one piece. Writes wait only until a piece has begun.
import { textOf } from '../../base/errors.js'
import { MARGIN_SHARE } from '../../base/volume-shares.js'
import type { ProgressLog } from '../../node/layer-access.js'
import { ignore } from '../../base/promises.js'
import { Serial } from '../../stores/serial.js'
import { LevelError, notOpenError } from '../errors.js'
import { ALL_KEYS, isEmpty, type Range } from '../keys.js'
import type { Database, Operation, Table, Tables } from './database.js'
import { bestSpan, budgetOf, DELETED_RANGES_KEY, DeletedRanges, type Span } from './deleted-ranges.js'
import { CHECKSUMS, FENCED_KEY, NO_KEY, REPLACED_VALUES, VALUES } from './records.js'

/** What a compactor needs from the owner of its database. */
export interface CompactorHost {
  /** Runs `work` as a write that changes no key of the state, under the rules of `FencedDatabase`. */
  asWrite(work: () => Promise<void>): Promise<void>
  /** Whether a long-lived iterator (`PinnedScan`) keeps replaced tables on the disk. */
  pinsTables(): boolean
  /** Makes those iterators fail with `error`, and resolves once they no longer keep any table. */
  releaseTables(error: LevelError): Promise<void>
  /** Resolves to the part of a range up to and including its first key. Omitted if reads aren't recorded. */
  throughFirstKey?(range: Range): Promise<Range>
  readonly log: ProgressLog
}

/** Time from a deletion to the check whether to compact, and between two automatic compactions. */
const CHECK_DELAY_MS = 1_000
/** The size of a piece, in tables. Each piece also rewrites up to about this many tables outside its range. */
const PIECE_TABLES = 8
/** While disk space is short, a compaction may rewrite this many times more than usual. */
const SHORT_BUDGET_FACTOR = 16
const NO_KEYS: Span = { first: NO_KEY, last: NO_KEY }
/**
 * Deletions of two impossible keys, on either side of all data. LevelDB rewrites a table of the deepest level only
 * if a higher table overlaps it, and a table that a flush has placed there can hold both values and their tombstones.
 */
const OVERLAP: readonly Operation[] = [
  { type: 'del', key: `\x00${ALL_KEYS.lt}` },
  { type: 'del', key: REPLACED_VALUES + ALL_KEYS.lt },
]

const piecesOfProcess = new Serial()

export class Compactor {
  readonly #database: Database
  readonly #tables: Tables
  readonly #host: CompactorHost
  readonly #deleted = new DeletedRanges()
  readonly #runs = new Serial()
  #timer: NodeJS.Timeout | null = null
  /** The write in progress, which never rejects. */
  #writing: Promise<void> = Promise.resolve()
  /** Whether a long-lived iterator has kept the files that a compaction replaced. */
  #hasLeftovers = false
  /** The number of range reads since the previous check, and the last range, which stands for all of them. */
  #reads: { readonly range: Range; readonly count: number } | null = null
  /** The number of writes since the running piece began; null if none is running. */
  #writesDuringPiece: number | null = null
  #isChecking = false
  /** Whether anything but the free disk space has changed since the last check. */
  #isCheckDue = false
  #hasLoggedFailure = false
  #isStopped = false

  constructor(database: Database, tables: Tables, host: CompactorHost) {
    this.#database = database
    this.#tables = tables
    this.#host = host
  }

  /** Resumes the work that an earlier process has left, from the record under `DELETED_RANGES_KEY`. */
  resume(record: Buffer | undefined): void {
    this.#deleted.load(record)
    if (this.#deleted.waiting.length > 0) this.#schedule()
  }

  /**
   * Records deletions, as LevelDB keys with the sizes of their values. Call it from within the write that makes them.
   * Returns an operation for that write, which lets `resume` find them.
   */
  recordDeletions(deletions: readonly (readonly [key: string, sizeBytes: number])[]): Operation {
    this.#deleted.add(deletions)
    this.#schedule()
    return this.#record()
  }

  /**
   * Returns the operations that a write must include. LevelDB repeats a requested compaction of level 0 as long as a new
   * table reaches the last key of the oldest one that it took. Under steady writes that compaction would never end, and
   * would rewrite an ever larger level 1. So while a piece runs, each write ends with a lower key than the one before.
   */
  boundsOfWrite(): readonly Operation[] {
    if (this.#writesDuringPiece === null) return []
    this.#writesDuringPiece += 1
    return [{ type: 'del', key: FENCED_KEY + (2 ** 32 - this.#writesDuringPiece).toString(16) }]
  }

  recordRead(range: Range): void {
    if (this.#deleted.waiting.length === 0) return
    this.#reads = { range, count: (this.#reads?.count ?? 0) + 1 }
    if (this.#deleted.recordRead(range)) this.#schedule()
  }

  /** Call it when a long-lived iterator begins to keep tables, so that the free space is watched. */
  onTablesPinned(): void {
    this.#startTimer()
  }

  /** Call it when a long-lived iterator has closed, because LevelDB doesn't delete that iterator's files by itself. */
  onTablesReleased(): void {
    this.#schedule()
  }

  /** Compacts a span, and the checksum records of its values. @throws LevelError; LevelDB's errors */
  compact(span: Span): Promise<void> {
    return this.#runs.run(() => this.#compact(span))
  }

  /** Starts no further work, and resolves once the database may be closed. Closing it waits for the current piece. */
  stop(): Promise<void> {
    this.#isStopped = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    return this.#writing
  }

  #schedule(): void {
    this.#isCheckDue = true
    this.#startTimer()
  }

  #startTimer(): void {
    if (this.#isStopped || this.#isChecking) return
    this.#timer ??= setTimeout(() => void this.#check(), CHECK_DELAY_MS).unref()
  }

  async #check(): Promise<void> {
    this.#timer = null
    this.#isChecking = true
    try {
      await this.#runs.run(() => this.#compactIfDue())
      this.#hasLoggedFailure = false
    } catch (error) {
      // A disk failure also fails the next commit, which stops the node.
      if (!this.#hasLoggedFailure && !this.#isStopped) {
        this.#host.log({ reason: textOf(error) }, 'Compaction of deleted data postponed')
      }
      this.#hasLoggedFailure = true
      this.#isCheckDue = true
    }
    this.#isChecking = false
    // Disk space can become short without a further deletion.
    if (this.#isCheckDue || this.#deleted.waiting.length > 0 || this.#host.pinsTables()) this.#startTimer()
  }

  async #compactIfDue(): Promise<void> {
    const { freeBytes, reserveBytes } = await this.#tables.space()
    if (freeBytes < reserveBytes) await this.#releaseReplacedTables()
    await this.#recordSkipsBeyondReads()
    const isShort = freeBytes < (1 + MARGIN_SHARE) * reserveBytes
    if (this.#isStopped || !(this.#isCheckDue || isShort)) return
    this.#isCheckDue = false
    // LevelDB's own compactions also leave files behind.
    this.#hasLeftovers ||= await this.#tables.hasReplacedTables()
    const span = await this.#choose(isShort ? SHORT_BUDGET_FACTOR : 1)
    if (span !== null) await this.#compact(span)
    else if (this.#hasLeftovers && !this.#host.pinsTables()) await this.#deleteLeftovers()
  }

  /**
   * Fails the long-lived iterators if they keep replaced tables. LevelDB's own compactions would otherwise fill the
   * disk.
   */
  async #releaseReplacedTables(): Promise<void> {
    if (!this.#host.pinsTables() || !(await this.#tables.hasReplacedTables())) return
    const reason = 'the files that an open iterator keeps would use the disk reserve'
    const advice = 'read in shorter ranges, or add disk space'
    await this.#host.releaseTables(new LevelError('LEVEL_IO_ERROR', `${reason}: ${advice}`, { retryable: true }))
    this.#host.log({ reason }, 'Long iterators aborted')
    await this.#deleteLeftovers()
  }

  /**
   * Counts the tombstones next to the ranges just read. LevelDB doesn't know an iterator's bounds, so it skips them
   * up to the next live key. A reverse read does so at both ends.
   */
  async #recordSkipsBeyondReads(): Promise<void> {
    if (this.#reads === null || this.#isStopped) return
    const { range, count } = this.#reads
    this.#reads = null
    const after = { ...ALL_KEYS, gte: range.lt }
    for (const side of range.reverse ? [after, { ...ALL_KEYS, lt: range.gte, reverse: true }] : [after]) {
      const skipped = isEmpty(side) ? undefined : await this.#host.throughFirstKey?.(side)
      if (skipped !== undefined && this.#deleted.recordRead(skipped, count)) this.#schedule()
    }
  }

  async #choose(budgetFactor: number): Promise<Span | null> {
    const ranges = this.#deleted.waiting
    const { tableBytes } = this.#tables
    const totalBytes = sizeOfTables(this.#tables.list())
    const costOf = (spanBytes: number): number =>
      Math.max(tableBytes, Math.min(totalBytes, spanBytes + 2 * PIECE_TABLES * tableBytes) / budgetFactor)
    if (budgetOf(ranges) < costOf(0)) return null
    const offsets = new Map<string, number>()
    for (const key of ranges.flatMap(({ first, last }) => [first, last])) {
      const checksumBytes = key < VALUES ? 0 : await this.#tables.sizeOf(CHECKSUMS, checksumKeyOf(key))
      offsets.set(key, (await this.#tables.sizeOf('', key)) + checksumBytes)
    }
    return bestSpan(ranges, ({ first, last }) => costOf((offsets.get(last) as number) - (offsets.get(first) as number)))
  }

  async #compact(span: Span): Promise<void> {
    await this.#requireSpace()
    try {
      // Take the ranges in a write, because a write in progress may have recorded deletions that it hasn't yet made.
      await this.#write(async () => this.#deleted.take(span))
      await this.#compactPiece(NO_KEYS)
      await this.#write(() => this.#database.write(OVERLAP))
      for (const piece of withChecksums(span).flatMap((each) => piecesOf(each, this.#tables))) {
        await this.#requireSpace()
        this.#hasLeftovers = true
        await this.#compactPiece(piece)
      }
      this.#deleted.settle({ isCompacted: true })
      // LevelDB reports a failed compaction only by rejecting the next write.
      await this.#write(() => this.#database.write([this.#record()]))
      await this.#deleteLeftovers()
    } finally {
      this.#deleted.settle({ isCompacted: false })
      this.#schedule()
    }
  }

  async #deleteLeftovers(): Promise<void> {
    const isPinned = this.#host.pinsTables()
    await this.#compactPiece(NO_KEYS)
    this.#hasLeftovers = isPinned
  }

  /** Throws unless the largest step of a compaction fits on the disk: LevelDB can't recover from a full disk. */
  async #requireSpace(): Promise<void> {
    const { freeBytes, reserveBytes } = await this.#tables.space()
    if (this.#isStopped) throw notOpenError()
    // While tables are pinned, a compaction frees nothing, so it must not use the reserve.
    const neededBytes = temporaryBytesOf(this.#tables) + (this.#host.pinsTables() ? reserveBytes : 0)
    if (freeBytes >= neededBytes) return
    if (this.#hasLeftovers && !this.#host.pinsTables()) {
      await this.#deleteLeftovers()
      return await this.#requireSpace()
    }
    const text = `a compaction needs ${neededBytes} bytes of free disk space, but only ${freeBytes} are free`
    throw new LevelError('LEVEL_IO_ERROR', `${text}: close long iterators, or add disk space`, { retryable: true })
  }

  #compactPiece({ first, last }: Span): Promise<void> {
    return piecesOfProcess.run(async () => {
      let done: Promise<void> | undefined
      await this.#write(async () => {
        const compaction = await this.#tables.startCompaction(first, last)
        done = compaction.done
      })
      this.#writesDuringPiece = 0
      await done?.finally(() => (this.#writesDuringPiece = null))
    })
  }

  async #write(work: () => Promise<void>): Promise<void> {
    if (this.#isStopped) throw notOpenError()
    await this.#host.asWrite(() => {
      if (this.#isStopped) throw notOpenError()
      const writing = work()
      this.#writing = writing.catch(ignore)
      return writing
    })
  }

  #record(): Operation {
    return { type: 'put', key: DELETED_RANGES_KEY, value: this.#deleted.encode() }
  }
}

/** Returns the span, and the span of the checksum records of the values in it. */
function withChecksums(span: Span): readonly Span[] {
  if (span.last < VALUES || span.first >= CHECKSUMS || span.last >= CHECKSUMS) return [span]
  return [span, { first: checksumKeyOf(span.first), last: checksumKeyOf(span.last) }]
}

/**
 * Returns the key of a value's checksum record. For a key before or after all values, it returns a bound of the
 * checksum records.
 */
function checksumKeyOf(key: string): string {
  return CHECKSUMS + (key.startsWith(VALUES) ? key.slice(1) : key < VALUES ? '' : ALL_KEYS.lt)
}

/** Splits a span at the starts of tables. */
function piecesOf(span: Span, tables: Tables): Span[] {
  const inside = tables.list().filter(({ firstKey }) => firstKey > span.first && firstKey < span.last)
  const pieces: Span[] = []
  let first = span.first
  let pieceBytes = 0
  for (const { firstKey, sizeBytes } of inside.sort((one, other) => (one.firstKey < other.firstKey ? -1 : 1))) {
    if (pieceBytes >= PIECE_TABLES * tables.tableBytes) {
      pieces.push({ first, last: firstKey })
      first = firstKey
      pieceBytes = 0
    }
    pieceBytes += sizeBytes
  }
  return [...pieces, { first, last: span.last }]
}

/**
 * Estimates the most that one step of a compaction writes before it deletes its input. A step merges either all of
 * levels 0 and 1, or one table with those that it overlaps in the next level: ten, and one more at each end.
 */
function temporaryBytesOf(tables: Tables): number {
  const all = tables.list()
  const largestBytes = all.reduce((most, { level, sizeBytes }) => (level > 1 ? Math.max(most, sizeBytes) : most), 0)
  const upperBytes = sizeOfTables(all.filter(({ level }) => level <= 1))
  const stepBytes = Math.max(upperBytes, 11 * tables.tableBytes + 2 * largestBytes)
  // Add the memtable, which is flushed first.
  return Math.min(sizeOfTables(all), stepBytes) + tables.tableBytes
}

function sizeOfTables(tables: readonly Table[]): number {
  return tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
