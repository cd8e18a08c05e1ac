// One iteration over `RaftNode.watch`: a linearizable read, and then a local one whenever the reader waits and entries
// have been applied since the last. Between two calls of `next` the node holds nothing for it, so nothing queues up.
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { isRaftError } from '../../base/errors.js'
import type { LogIndex } from '../../core/types.js'
import { copyResult } from '../application/copy-result.js'
import type { ReadResult, ResolvedCallOptions } from '../options/call-options.js'
import { rejectThrottled } from '../platform/retry-throttle.js'
import { isSameResult } from './same-result.js'
import { CUT_OFF_TIMEOUTS, type WaitingWatch, type WaitingWatches } from './waiting-watches.js'

const DONE = { done: true, value: undefined } as const

export class Watch<T> implements AsyncIterator<T, undefined>, WaitingWatch {
  readonly #watches: WaitingWatches
  readonly #query: () => unknown
  readonly #signal: AbortSignal | undefined
  readonly #timeoutMs: number
  /** Aborts the read in progress when the watch ends. */
  readonly #ended = new AbortController()
  readonly #onAbort = (): void => this.end(undefined)
  /** The latest read. Its value is never handed out, so that the reader can't change it. */
  #seen: ReadResult<unknown> | null = null
  #failure: unknown
  #wake: (() => void) | null = null
  /** The latest call of `next`, which the following one waits for; null once it has settled. */
  #latest: Promise<unknown> | null = null

  /** @param options - `timeoutMs` is the shortest deadline of each read */
  constructor(watches: WaitingWatches, query: () => unknown, options: ResolvedCallOptions) {
    this.#watches = watches
    this.#query = query
    this.#signal = options.signal
    this.#timeoutMs = options.timeoutMs
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    const take = (): Promise<IteratorResult<T, undefined>> => this.#take()
    const next = this.#latest?.then(take, take) ?? take()
    this.#latest = next
    try {
      return await next
    } finally {
      if (this.#latest === next) this.#latest = null
    }
  }

  /** Ends the watch immediately. That of a generator would wait for the next value. */
  async return(): Promise<IteratorResult<T, undefined>> {
    this.end(undefined)
    return DONE
  }

  onApplied(): void {
    this.#wake?.()
  }

  end(failure: unknown): void {
    if (this.#ended.signal.aborted) return
    this.#failure = failure
    this.#seen = null
    this.#ended.abort()
    this.#unregister()
    this.#wake?.()
  }

  get #isEnded(): boolean {
    // Reading `aborted` makes the signal of a lock or role notice that its lease has expired.
    if (this.#signal?.aborted === true) this.end(undefined)
    return this.#ended.signal.aborted
  }

  async #take(): Promise<IteratorResult<T, undefined>> {
    if (this.#isEnded) return DONE
    try {
      this.#watches.add(this)
      if (this.#signal !== undefined) watchAbort(this.#signal, this.#onAbort)
      const changed = await this.#nextChange()
      if (changed !== null && !this.#isEnded) return { done: false, value: copyResult(changed.value) as T }
    } catch (error) {
      // Once the watch has ended, the error is only that of its aborted read.
      if (!this.#isEnded) {
        this.end(undefined)
        return await rejectThrottled(this.#watches.clock, error)
      }
    } finally {
      this.#unregister()
    }
    if (this.#failure !== undefined) throw this.#failure
    return DONE
  }

  /** Resolves with the first read whose value differs from the one before it; with null if the watch ends first. */
  async #nextChange(): Promise<ReadResult<unknown> | null> {
    for (;;) {
      const seen = this.#seen
      if (seen !== null) await this.#untilAppliedAfter(seen.index)
      if (this.#isEnded) return null
      const read = await this.#read(seen === null)
      if (this.#isEnded) return null
      if (read === null) continue
      this.#seen = read
      if (seen === null || !isSameResult(seen.value, read.value)) return read
    }
  }

  async #untilAppliedAfter(index: LogIndex): Promise<void> {
    while (!this.#isEnded && this.#watches.driver.appliedIndex === index) {
      await new Promise<void>((resolve) => (this.#wake = resolve))
      this.#wake = null
    }
  }

  /** Runs the query between two applies. Resolves with null if a later read timed out through no fault of the query. */
  async #read(isFirst: boolean): Promise<ReadResult<unknown> | null> {
    const { calls, clock, settings } = this.#watches.driver
    const timeoutMs = Math.max(this.#timeoutMs, CUT_OFF_TIMEOUTS * settings.electionTimeoutMs)
    const askedAt = clock.now()
    let ranAt = Number.POSITIVE_INFINITY
    const query = (): unknown => {
      ranAt = clock.now()
      return this.#query()
    }
    try {
      return await calls.read(query, {
        consistency: isFirst ? 'linearizable' : 'local',
        minIndex: 0,
        maxStalenessMs: Number.POSITIVE_INFINITY,
        signal: this.#ended.signal,
        timeoutMs,
        // A graceful stop ends the watch, and so needn't wait for its read.
        isOfNode: true,
      })
    } catch (error) {
      // A slow apply, or the installation of a snapshot, may hold up a read for any time.
      const wasHeldUp = ranAt - askedAt > timeoutMs / 2
      if (!isFirst && wasHeldUp && isRaftError(error, 'RAFT_TIMEOUT')) return null
      throw error
    }
  }

  #unregister(): void {
    this.#watches.remove(this)
    if (this.#signal !== undefined) unwatchAbort(this.#signal, this.#onAbort)
  }
}
