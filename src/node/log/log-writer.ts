// Writes the log, one write at a time: what is handed over during a write goes into the next one, so that many proposals share one fsync.
// Enforces the rule that answers are sent only when every write handed over so far is durable, even the answers of an Output that writes
// nothing (H111). A failed write is never repeated (H78).
import type { Envelope } from '../../core/messages.js'
import type { Output } from '../../core/output.js'
import type { HardState, LogEntry } from '../../core/types.js'
import type { LogWrite, StoreIdentity } from '../../interfaces/log-store.js'
import { storeError } from '../rules/failures.js'
import type { Internals, WriterPosition } from '../rules/internals.js'
import type { LogRuntime } from '../runtime/runtime.js'
import type { StorageWatch } from './storage-watch.js'

/** Maximum number of answers that may wait for one write. More are dropped, which Raft tolerates, so that a disk that hangs can't fill the memory. */
export const MAX_WAITING_ANSWERS = 16_384

type Watch = Pick<StorageWatch, 'began' | 'ended'>

/**
 * A write that has reached this size accepts nothing more, bytes. A node that catches up receives more than that at once. A store that
 * encoded it all in one turn would delay heartbeats (H16), and writing it would delay a vote. A single larger run is not split.
 */
const MAX_BATCH_BYTES = 1024 * 1024

/** Approximate storage overhead of an entry, bytes. */
const ENTRY_COST_BYTES = 256

/** Everything in one write, merged from one or more Outputs. */
class Batch {
  #costBytes = 0

  resetTo: LogWrite['resetTo']
  identity: LogWrite['identity']
  entries: LogEntry[] = []
  epoch = 0
  hardState: HardState | undefined
  readonly envelopes: Envelope[] = []

  add({ append, hardState }: Pick<Output, 'append' | 'hardState'>): void {
    if (hardState !== undefined) this.hardState = hardState
    if (append === undefined) return
    const first = append.entries[0]?.index ?? 0
    // A later run replaces what it overlaps: the store drops its own suffix from the first entry of the write on.
    const kept = first - (this.entries[0]?.index ?? first)
    if (kept <= 0) this.entries = append.entries.slice()
    else {
      this.entries.length = Math.min(this.entries.length, kept)
      for (const entry of append.entries) this.entries.push(entry)
    }
    this.epoch = append.epoch
    for (const { data } of append.entries) this.#costBytes += data.length + ENTRY_COST_BYTES
  }

  get isFull(): boolean {
    return this.#costBytes >= MAX_BATCH_BYTES
  }

  /** The log is replaced: entries that are still to be written belong to the old one. */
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
  /** Batches that haven't begun, in the order in which they will be written. */
  #waiting: Batch[] = []
  /** When the running write began. */
  #beganAt = 0
  /** The result of a write is being reported. The next one begins afterwards, so that reports come in order. */
  #isReporting = false
  #idleWaiters: (() => void)[] = []
  #isClosed = false

  constructor(runtime: LogRuntime, watch: Watch, answersWait?: Internals['answersWait']) {
    this.#runtime = runtime
    this.#watch = watch
    this.#answersWait = answersWait ?? (({ writes, hasEarlierWrites }) => writes || hasEarlierWrites)
  }

  /** Takes what an Output wants written, and the messages that wait for it. The write begins now unless another is in progress. */
  write(output: Pick<Output, 'append' | 'hardState' | 'messagesAfterPersist'>): void {
    if (this.#isClosed) return
    const writes = output.append !== undefined || output.hardState !== undefined
    const hasEarlierWrites = this.#running !== null || this.#waiting.length > 0
    if (writes) this.#open().add(output)
    if (output.messagesAfterPersist.length > 0) {
      const behind = this.#waiting.at(-1) ?? this.#running
      if (behind === null || !this.#answersWait({ writes, hasEarlierWrites })) {
        this.#runtime.sendAll(output.messagesAfterPersist)
      } else {
        const room = MAX_WAITING_ANSWERS - behind.envelopes.length
        for (const envelope of output.messagesAfterPersist.slice(0, room)) behind.envelopes.push(envelope)
      }
    }
    if (this.#waiting.length > 0) this.#beginIfFree()
  }

  /** The store now belongs to a different cluster, or the node made a promise. No answer is sent before that is durable. */
  writeIdentity(identity: StoreIdentity): void {
    if (this.#isClosed) return
    this.#open().identity = identity
    this.#beginIfFree()
  }

  /**
   * Replaces the whole log by a position, after the write in progress. Resolves when that is durable, or when the writer was closed or has
   * failed. Never rejects.
   */
  async reset(position: NonNullable<LogWrite['resetTo']>): Promise<void> {
    if (this.#isClosed) return
    this.#open().reset(position)
    this.#beginIfFree()
    await this.idle()
  }

  /** Begins no further write and releases nothing more. */
  close(): void {
    this.#isClosed = true
    this.#waiting = []
  }

  /** Resolves when everything that was handed over is written, or never will be. Never rejects. */
  async idle(): Promise<void> {
    if (this.#running === null && this.#waiting.length === 0) return
    await new Promise<void>((resolve) => this.#idleWaiters.push(resolve))
  }

  /** The batch that the next write joins. */
  #open(): Batch {
    const last = this.#waiting.at(-1)
    if (last !== undefined && !last.isFull) return last
    const batch = new Batch()
    this.#waiting.push(batch)
    return batch
  }

  #beginIfFree(): void {
    if (this.#running === null && !this.#isReporting) this.#begin()
  }

  /** Writes the next batch, if there is one. Not an async function: each extra promise per write costs more than you would expect. */
  #begin(): void {
    const batch = this.#waiting.shift()
    if (batch === undefined) {
      this.#rest()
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
      this.#rest()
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
    this.#rest()
  }

  /** Nothing is being written, nor will be before the next call. */
  #rest(): void {
    const waiters = this.#idleWaiters
    if (waiters.length === 0) return
    this.#idleWaiters = []
    for (const resume of waiters) resume()
  }
}
