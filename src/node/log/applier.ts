// Applies committed, durable entries to the state machine, in order and one at a time (H76), and runs reads between two of them (H130).
// Yields to the event loop within a time budget, so that heartbeats continue under load (H16). No entry is ever skipped: an error in the
// state machine stops the node (H75).
import type { LogEntry, LogIndex, Term } from '../../core/types.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { ApplyWatch } from './apply-watch.js'
import type { EntryCache } from './entry-cache.js'
import { CORRUPTION_ADVICE, storeError } from '../failures/failures.js'
import type { LogReader } from './log-reader.js'
import type { ApplierWork } from '../rules/node-rules.js'
import { isThenable } from '../../base/promises.js'
import { SLOW_CALL_MS } from '../platform/delays.js'
import { SLICE_MS } from '../platform/time-slices.js'
import type { LogRuntime } from '../runtime/runtime.js'
import type { LogBudget } from './log-budget.js'

/** Maximum payload per read from the store, in bytes. */
const PAGE_BYTES: number = 1024 * 1024

interface ApplierContext {
  readonly cache: EntryCache
  readonly reader: LogReader
  readonly budget: Pick<LogBudget, 'applied'>
  /** Notified of entries that are waiting while nothing is applied. */
  readonly watch: Pick<ApplyWatch, 'waits' | 'ended'>
}

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] }

export class Applier {
  readonly #runtime: LogRuntime
  readonly #context: ApplierContext
  readonly #sliceClock: Pick<Clock, 'now'>
  #appliedIndex: LogIndex
  #appliedTimestamp: number
  #appliedTerm: Term | null = null
  #appliedBytes = 0
  /** Set while a snapshot is replacing the state. No entry is applied and no query runs. */
  #isPaused = false
  #onPaused: (() => void) | null = null
  /** Highest index that may be applied: min(commitIndex, persistedIndex). */
  #target: LogIndex
  /** Last index that `onAppliedBatch` was called with. */
  #reported: LogIndex
  #page: readonly LogEntry[] = []
  #isInSlice = false
  #sliceEndsAt = 0
  /** The latest reading of the slice's clock. */
  #now = 0
  /** Wall-clock time of this node's start. */
  readonly #startedAt: number
  /** Index of the waiting entry last reported to the `ApplyWatch`; 0 if none. */
  #watchedIndex: LogIndex = 0
  readonly #work: Mutable<ApplierWork> = { isApplying: false, isFetching: false, isHeld: false, queryCount: 0 }
  #isClosed = false

  /** @param appliedTimestamp - timestamp of the last entry that the state machine has already applied */
  constructor(runtime: LogRuntime, context: ApplierContext, appliedTimestamp: number) {
    const { lastApplied } = runtime.state
    this.#runtime = runtime
    this.#context = context
    this.#sliceClock = runtime.delays.clock
    this.#startedAt = runtime.clock.wallTime()
    this.#appliedIndex = lastApplied
    this.#appliedTimestamp = appliedTimestamp
    this.#target = lastApplied
    this.#reported = lastApplied
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex
  }

  /** Timestamp of the entry at `appliedIndex`. */
  get appliedTimestamp(): number {
    return this.#appliedTimestamp
  }

  /** Term of the entry at `appliedIndex`; null if that entry is the last one of a restored snapshot. */
  get appliedTerm(): Term | null {
    return this.#appliedTerm
  }

  /** Total payload of the entries applied since startup, in bytes. */
  get appliedBytes(): number {
    return this.#appliedBytes
  }

  /** Allows entries up to `index` to be applied by the next `pump`. */
  advanceTo(index: LogIndex): void {
    this.#target = Math.max(this.#target, index)
  }

  /** Runs the reads that are due, then applies entries until none are left or the time slice ends. */
  pump(): void {
    if (this.#isClosed || this.#isInSlice) return
    if (this.#work.isApplying) return this.#runReads()
    // Avoid reading the clock in the common case of a turn with nothing to apply.
    if (this.#appliedIndex < this.#target || this.#isReadDue()) {
      this.#sliceEndsAt = this.#sliceClock.now() + SLICE_MS
    }
    this.#runSlice()
  }

  /**
   * Pauses applies and queries, and resolves when none is in progress. The state machine isn't accessed again until
   * `resume` or `jump` is called.
   */
  pause(): Promise<void> {
    this.#isPaused = true
    this.#updateWatch()
    return new Promise((resolve) => {
      this.#onPaused = resolve
      this.#notifyPaused()
    })
  }

  /** Resumes applying entries after a `pause` during which no snapshot replaced the state. */
  resume(): void {
    this.#isPaused = false
    this.#runtime.wake()
  }

  /** Resumes with the entry after `index`, once the state machine has restored the snapshot at that index. */
  jump(index: LogIndex, timestamp: number): void {
    this.#appliedIndex = index
    this.#appliedTerm = null
    this.#appliedTimestamp = timestamp
    this.#target = index
    this.#reported = index
    this.#page = []
    this.resume()
  }

  /** Stops applying entries permanently. */
  close(): void {
    this.#isClosed = true
    this.#page = []
    this.#notifyPaused()
  }

  /**
   * Applies entries for the rest of the time slice.
   * @param done - the async `apply` that has just finished, if the slice continues after one
   */
  #runSlice(done?: { readonly entry: LogEntry; readonly result: unknown }): void {
    this.#isInSlice = true
    try {
      if (done !== undefined) this.#applied(done.entry, done.result)
      this.#runReads()
      this.#betweenApplies()
      // Read the clock for every entry, although that may cost as much as applying a small one. We can't predict which
      // entries are slow, and a few slow ones in a row would delay a leader's heartbeats past its followers' election
      // timeout.
      while (this.#mayApply()) {
        this.#now = this.#sliceClock.now()
        if (this.#now >= this.#sliceEndsAt || !this.#applyNext()) break
      }
    } catch (error) {
      this.#fail(error)
    }
    this.#isInSlice = false
    this.#notifyPaused()
    this.#updateWatch()
    if (this.#isClosed || this.#work.isApplying) return
    if (this.#appliedIndex !== this.#reported) {
      this.#reported = this.#appliedIndex
      this.#context.budget.applied(this.#appliedIndex)
      this.#runtime.onAppliedBatch(this.#appliedIndex)
    }
    if (this.#mayApply() || (this.#mayQuery() && this.#isReadDue())) this.#runtime.wake()
  }

  /**
   * Tells the `ApplyWatch`, which detects stalls, which entry is waiting to be applied. No entry counts as waiting
   * while a snapshot from the leader is being installed.
   */
  #updateWatch(): void {
    const waits = this.#work.isApplying || (this.#appliedIndex < this.#target && !this.#isPaused)
    const index = waits && !this.#isClosed ? this.#appliedIndex + 1 : 0
    if (index === this.#watchedIndex) return
    this.#watchedIndex = index
    if (index === 0) this.#context.watch.ended()
    else this.#context.watch.waits(index, this.#work)
  }

  /**
   * Whether a query may start. While queries are running, new reads wait for any pending apply, which they could
   * otherwise starve.
   */
  #mayQuery(): boolean {
    return !this.#isPaused && this.#runtime.rules.mayQuery(this.#work, this.#appliedIndex >= this.#target)
  }

  #mayApply(): boolean {
    const isStopped = this.#isClosed || this.#isPaused
    return !isStopped && this.#appliedIndex < this.#target && this.#runtime.rules.mayApply(this.#work)
  }

  #isReadDue(): boolean {
    return this.#runtime.reads.isDue(this.#appliedIndex)
  }

  /** Applies the next entry, or asks the store for it. Returns whether another entry may follow in this turn. */
  #applyNext(): boolean {
    const entry = this.#nextEntry()
    if (entry === undefined) {
      this.#fetch()
      return false
    }
    if (entry.type === 'noop') {
      this.#applied(entry, undefined)
      return true
    }
    let result: unknown
    let pending: PromiseLike<unknown> | undefined
    const { options, reentrantCalls } = this.#runtime
    const batchedBefore = options.stateMachine.batchedCommands
    reentrantCalls.enter(entry.index)
    try {
      result = options.stateMachine.applyEntry(entry)
      if (isThenable(result)) pending = result
    } catch (error) {
      throw stateMachineError(entry, error)
    } finally {
      reentrantCalls.leave()
    }
    // A reading of its own, because the queries and the snapshot between two entries are no part of either.
    const beganAt = this.#now
    this.#now = this.#sliceClock.now()
    const tookMs = this.#now - beganAt
    if (tookMs >= SLOW_CALL_MS) {
      if (this.#isSlow(entry, { tookMs, batchedBefore })) this.#runtime.delays.recordCall('apply', tookMs)
      else this.#runtime.delays.excuse(tookMs)
    }
    if (pending === undefined) this.#applied(entry, result)
    else void this.#awaitApply(entry, pending, batchedBefore)
    return !this.#work.isApplying
  }

  /**
   * Whether the commands of an entry were slow on average. An entry from before the start never is: replaying and
   * catching up take all the time there is, after every restart.
   */
  #isSlow(entry: LogEntry, { tookMs, batchedBefore }: Record<'tookMs' | 'batchedBefore', number>): boolean {
    const commandCount = 1 + this.#runtime.options.stateMachine.batchedCommands - batchedBefore
    return tookMs >= commandCount * SLOW_CALL_MS && entry.timestamp >= this.#startedAt
  }

  #nextEntry(): LogEntry | undefined {
    const index = this.#appliedIndex + 1
    const cached = this.#context.cache.get(index)
    if (cached !== undefined) return cached
    const first = this.#page[0]
    return first === undefined ? undefined : this.#page[index - first.index]
  }

  async #awaitApply(entry: LogEntry, result: PromiseLike<unknown>, batchedBefore: number): Promise<void> {
    const { delays } = this.#runtime
    const { blockedMs } = delays
    const beganAt = this.#now
    this.#work.isApplying = true
    let settled: unknown
    try {
      settled = await result
    } catch (error) {
      this.#fail(stateMachineError(entry, error))
      return
    }
    this.#work.isApplying = false
    if (this.#isClosed) return
    this.#now = this.#sliceClock.now()
    if (this.#now - beganAt >= SLOW_CALL_MS) {
      const tookMs = this.#now - beganAt - delays.blockedSince(blockedMs)
      if (this.#isSlow(entry, { tookMs, batchedBefore })) delays.recordWait('apply', tookMs)
    }
    // Keep the current time slice instead of starting a new one. Otherwise an async `apply` that always resolves
    // immediately could block the event loop forever.
    this.#runSlice({ entry, result: settled })
  }

  #applied(entry: LogEntry, result: unknown): void {
    this.#appliedIndex = entry.index
    this.#appliedTerm = entry.term
    this.#appliedTimestamp = entry.timestamp
    this.#appliedBytes += entry.data.length
    this.#runtime.onApplied(entry.index, entry.term, result)
    if (this.#isReadDue()) this.#runReads()
    this.#betweenApplies()
  }

  /** Lets a due snapshot or state commit start before the next entry is applied. */
  #betweenApplies(): void {
    if (this.#isClosed || this.#work.isHeld || this.#isPaused) return
    const held = this.#runtime.betweenApplies()
    if (held === null) return
    this.#work.isHeld = true
    void held.then(() => {
      this.#work.isHeld = false
      this.#notifyPaused()
      if (!this.#isClosed) this.#runtime.wake()
    })
  }

  /** Between two applies: runs every read whose index is applied. */
  #runReads(): void {
    if (!this.#mayQuery() || !this.#isReadDue()) return
    for (const query of this.#runtime.reads.runDue(this.#appliedIndex)) {
      this.#work.queryCount += 1
      void query.then(() => {
        this.#work.queryCount -= 1
        this.#notifyPaused()
        if (this.#work.queryCount === 0) this.#runtime.wake()
      })
    }
  }

  /** Reads the next page of entries from the store, because they are not in memory. */
  #fetch(): void {
    this.#work.isFetching = true
    const first = this.#appliedIndex + 1
    this.#context.reader.read(first, this.#target, PAGE_BYTES).then(
      (entries) => {
        this.#work.isFetching = false
        this.#page = entries
        if (entries.length > 0) this.pump()
        else this.#fail(missingError(first))
      },
      (error) => this.#fail(error),
    )
  }

  #notifyPaused(): void {
    const { isApplying, isFetching, queryCount } = this.#work
    const isBusy = this.#isInSlice || this.#work.isHeld || isApplying || isFetching || queryCount > 0
    if (!this.#isClosed && (isBusy || !this.#isPaused)) return
    this.#onPaused?.()
    this.#onPaused = null
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return
    this.close()
    this.#runtime.fail(storeError(error))
  }
}

function stateMachineError({ index, term }: LogEntry, cause: unknown): RaftError {
  // Don't wrap RAFT_VERSION as a state machine failure: it means that this program is too old for the entry, and
  // `apply` never ran.
  if (isRaftError(cause, 'RAFT_VERSION')) return cause
  const text = textOf(cause)
  return new RaftError(
    'RAFT_STATE_MACHINE',
    `the state machine failed at entry ${index} of term ${term}: ${text}; this node stops, because skipping the entry ` +
      'would make its state differ from the others. A restart replays earlier entries, which must keep their effect, ' +
      'or acknowledged writes are lost: before you change the state machine, read docs/how-to/recover-when-apply-throws.md',
    { cause },
  )
}

function missingError(index: LogIndex): RaftError {
  return new RaftError(
    'RAFT_CORRUPTION',
    `the log store does not hold entry ${index}, which is committed and durable: ${CORRUPTION_ADVICE}`,
  )
}
