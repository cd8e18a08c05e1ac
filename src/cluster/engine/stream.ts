// The async iterator behind `map.watch`, `queue.watch` and `channel.listen`: waiting, call order, aborting and ending.
// A generator wouldn't do, because its `return` waits for the next item.
import { unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { isThenable } from '../../base/promises.js'

const DONE = { done: true, value: undefined } as const

export abstract class Stream<Item> implements AsyncIterableIterator<Item, undefined> {
  /** Set while a `next` call waits for an item. */
  protected wake: (() => void) | null = null
  protected signal: AbortSignal | undefined
  readonly #onAbort = (): void => this.end(undefined)
  #isEnded = false
  #failure: unknown
  /** The number of pending `next` calls, and the latest. Each waits for the one before it. */
  #pendingCount = 0
  #latest: Promise<unknown> | null = null

  /** Returns the next item, or null to wait until `wake` is called. If a promise gives null, it is called again. */
  protected abstract read(): Item | null | Promise<Item | null>
  /** Unsubscribes, and frees what is unread. Called once. */
  protected abstract release(): void

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<IteratorResult<Item, undefined>> {
    const take = (): Promise<IteratorResult<Item, undefined>> => this.#take()
    this.#pendingCount += 1
    const next = this.#latest?.then(take, take) ?? take()
    if (this.#pendingCount > 0) this.#latest = next
    return next
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.end(undefined)
    return DONE
  }

  /** @param failure - thrown by one `next` call, unless it is undefined */
  end(failure: unknown): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#failure = failure
    this.release()
    if (this.signal !== undefined) unwatchAbort(this.signal, this.#onAbort)
    this.wake?.()
  }

  endOnAbort(signal: AbortSignal | undefined): void {
    this.signal = signal
    if (signal?.aborted === true) this.end(undefined)
    else if (signal !== undefined) watchAbort(signal, this.#onAbort)
  }

  async #take(): Promise<IteratorResult<Item, undefined>> {
    try {
      // Reading `aborted` makes the signal of a lock or role notice that its lease has expired.
      while (this.signal?.aborted !== true && !this.#isEnded) {
        const read = this.read()
        const value = isThenable(read) ? await read : read
        if (this.signal?.aborted || this.#isEnded) break
        if (value !== null) return { done: false, value }
        if (read === null) await new Promise<void>((resolve) => (this.wake = resolve))
        this.wake = null
      }
      const failure = this.#failure
      this.#failure = undefined
      if (failure !== undefined) throw failure
      return DONE
    } finally {
      if (--this.#pendingCount === 0) this.#latest = null
    }
  }
}

/** Returns the error for the streams of a closed cluster if its node has failed, and otherwise undefined. */
export function failureOfClose({ reason }: AbortSignal): unknown {
  return (reason as Error).cause === undefined ? undefined : reason
}
