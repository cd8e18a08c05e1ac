// Writes the log with group commit: one write runs at a time, and whatever is submitted during a write goes into the
// next one, so that many proposals share one fsync. Responses are sent only once every write submitted so far is
// durable, even those of an Output that writes nothing (H111). A failed write is never retried (H78).
import type { Envelope } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { HardState, LogEntry } from '../../core/types.js'
import type { LogWrite, StoreIdentity } from '../../interfaces/log-store.js'
import { storeError } from '../failures/failures.js'
import type { Internals, WriterPosition } from '../runtime/internals.js'
import type { LogRuntime } from '../runtime/runtime.js'
import type { StorageWatch } from './storage-watch.js'

/**
 * Maximum number of responses that may wait for one write, so that a hung disk can't exhaust memory. Further ones are
 * dropped, which Raft tolerates.
 */
export const MAX_WAITING_RESPONSES = 16_384

type Watch = Pick<StorageWatch, 'began' | 'ended'>

/**
 * Size at which a batch is closed, in bytes. A node that is catching up receives more than this in a burst. Encoding it
 * all in one turn would delay heartbeats (H16), and writing it would delay a vote.
 */
const MAX_BATCH_BYTES = 1024 * 1024

/** Approximate storage overhead of an entry, in bytes. */
const ENTRY_STORAGE_OVERHEAD_BYTES = 256

/** Everything in one write, merged from one or more Outputs. */
class Batch {
  #costBytes = 0

  resetTo: LogWrite['resetTo']
  identity: LogWrite['identity']
  entries: LogEntry[] = []
  epoch = 0
  hardState: HardState | undefined
  readonly envelopes: Envelope[] = []

  /** Adds the entries from position `from` until the batch is full. Returns the position of the first one left over. */
  add({ entries, epoch }: NonNullable<Output['append']>, from: number): number {
    const first = entries[from]?.index ?? 0
    // Later entries overwrite the ones they overlap. The store truncates its own log from the write's first entry
    // onward.
    const kept = first - (this.entries[0]?.index ?? first)
    if (kept < this.entries.length) this.entries.length = Math.max(0, kept)
    this.epoch = epoch
    let at = from
    for (; at < entries.length && !this.isFull; at++) {
      const entry = entries[at] as LogEntry
      this.entries.push(entry)
      this.#costBytes += entry.data.length + ENTRY_STORAGE_OVERHEAD_BYTES
    }
    return at
  }

  get isFull(): boolean {
    return this.#costBytes >= MAX_BATCH_BYTES
  }

  /**
   * Makes this batch reset the log to `position`, and drops the batch's unwritten entries, which belong to the log
   * being replaced.
   */
  reset(position: NonNullable<LogWrite['resetTo']>): void {
    this.resetTo = position
    this.entries = []
  }

  toLogWrite(): LogWrite {
    const write: { -readonly [Key in keyof LogWrite]: LogWrite[Key] } = {}
    if (this.resetTo !== undefined) write.resetTo = this.resetTo
    if (this.hardState !== undefined) write.hardState = this.hardState
    if (this.entries.length > 0) write.entries = this.entries
    if (this.identity !== undefined) write.identity = this.identity
    return write
  }
}

export class LogWriter {
  readonly #runtime: LogRuntime
  readonly #watch: Watch
  readonly #answersWait: (position: WriterPosition) => boolean
  #running: Batch | null = null
  /** Queued batches, in write order. */
  #waiting: Batch[] = []
  /** Start time of the write in progress. */
  #beganAt = 0
  /** Set while a write's result is being reported. The next write starts afterwards, to keep the reports in order. */
  #isReporting = false
  #idleWaiters: (() => void)[] = []
  #isClosed = false

  constructor(runtime: LogRuntime, watch: Watch, answersWait?: Internals['answersWait']) {
    this.#runtime = runtime
    this.#watch = watch
    this.#answersWait = answersWait ?? (({ writes, hasEarlierWrites }) => writes || hasEarlierWrites)
  }

  /**
   * Queues an Output's writes and the messages that depend on them. The write starts immediately unless another is in
   * progress.
   */
  write(output: Pick<Output, 'append' | 'hardState' | 'messagesAfterPersist'>): void {
    if (this.#isClosed) return
    const { append, hardState } = output
    const writes = append !== undefined || hardState !== undefined
    const hasEarlierWrites = this.#running !== null || this.#waiting.length > 0
    // The term goes first, because a stored entry must never have a higher term than the stored hard state.
    if (hardState !== undefined) this.#openBatch().hardState = hardState
    if (append !== undefined) for (let at = 0; at < append.entries.length;) at = this.#openBatch().add(append, at)
    if (output.messagesAfterPersist.length > 0) {
      const lastBatch = this.#waiting.at(-1) ?? this.#running
      if (lastBatch === null || !this.#answersWait({ writes, hasEarlierWrites })) {
        this.#runtime.sendAll(output.messagesAfterPersist)
      } else {
        const capacity = MAX_WAITING_RESPONSES - lastBatch.envelopes.length
        for (const envelope of output.messagesAfterPersist.slice(0, capacity)) lastBatch.envelopes.push(envelope)
      }
    }
    if (this.#waiting.length > 0) this.#beginIfFree()
  }

  /** Persists a changed identity: a new cluster or a lease promise. No response is sent until it is durable. */
  writeIdentity(identity: StoreIdentity): void {
    if (this.#isClosed) return
    this.#openBatch().identity = identity
    this.#beginIfFree()
  }

  /**
   * Resets the whole log to `position`, after the write in progress. Resolves when that is durable, or when the writer
   * was closed or has failed. Never rejects.
   */
  async reset(position: NonNullable<LogWrite['resetTo']>): Promise<void> {
    if (this.#isClosed) return
    this.#openBatch().reset(position)
    this.#beginIfFree()
    await this.idle()
  }

  /** Stops starting writes and sending held-back responses. */
  close(): void {
    this.#isClosed = true
    this.#waiting = []
  }

  /** Resolves when every submitted write has completed or been abandoned. Never rejects. */
  async idle(): Promise<void> {
    if (this.#running === null && this.#waiting.length === 0) return
    await new Promise<void>((resolve) => this.#idleWaiters.push(resolve))
  }

  /** Returns the batch that new writes are added to. */
  #openBatch(): Batch {
    const last = this.#waiting.at(-1)
    if (last !== undefined && !last.isFull) return last
    const batch = new Batch()
    this.#waiting.push(batch)
    return batch
  }

  #beginIfFree(): void {
    if (this.#running === null && !this.#isReporting) this.#begin()
  }

  /**
   * Writes the next batch, if there is one. Deliberately not async: each extra promise per write has a significant
   * cost.
   */
  #begin(): void {
    const batch = this.#waiting.shift()
    if (batch === undefined) {
      this.#notifyIdle()
      return
    }
    this.#running = batch
    try {
      this.#beganAt = this.#runtime.clock.now()
      this.#watch.began(this.#beganAt)
      Promise.resolve(this.#runtime.options.logStore.write(batch.toLogWrite())).then(this.#onWritten, this.#onRejected)
    } catch (error) {
      this.#onRejected(error)
    }
  }

  readonly #onWritten = (): void => {
    const batch = this.#running
    this.#running = null
    if (batch === null || this.#isClosed) {
      this.#notifyIdle()
      return
    }
    this.#isReporting = true
    try {
      this.#runtime.sendAll(batch.envelopes)
      const { hardState = null, epoch, identity, entries } = batch
      const index = entries[entries.length - 1]?.index ?? 0
      const now = this.#runtime.clock.now()
      this.#watch.ended(now, now - this.#beganAt)
      this.#runtime.push({ type: 'persisted', hardState, index, epoch, leasePromiseMs: identity?.leasePromiseMs })
    } catch (error) {
      this.#fail(error)
      return
    }
    this.#isReporting = false
    this.#begin()
  }

  readonly #onRejected = (error: unknown): void => {
    this.#running = null
    this.#fail(error)
  }

  #fail(error: unknown): void {
    this.close()
    this.#runtime.fail(storeError(error))
    this.#notifyIdle()
  }

  /** Wakes the `idle` waiters. Called when no write is in progress or queued. */
  #notifyIdle(): void {
    const waiters = this.#idleWaiters
    if (waiters.length === 0) return
    this.#idleWaiters = []
    for (const resume of waiters) resume()
  }
}
