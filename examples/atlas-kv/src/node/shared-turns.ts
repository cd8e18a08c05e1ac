// Aligns the calls of many clients to the same event loop turn, because the library batches all writes of a turn into
// one append, and all reads into one round. Clients that got their replies together send their next requests spread
// over many turns, and one append per turn would multiply the load on every node. So while several clients are active,
// a call waits as long as each turn brings more calls, up to GATHER_MS. A single client never waits. Calls are only
// delayed: each keeps its own result or failure.

/** Maximum time to wait for more calls, in ms. */
export const GATHER_MS = 1

interface SharedTurnsOptions {
  /** Returns monotonic time, in ms. */
  readonly now: () => number
  /** Schedules a callback to run after the I/O of the current event loop turn. @defaultValue setImmediate */
  readonly nextTurn?: (callback: () => void) => void
}

export class SharedTurns {
  readonly #options: SharedTurnsOptions
  readonly #nextTurn: (callback: () => void) => void
  /** Callbacks that start the waiting calls. */
  #waiting: (() => void)[] = []
  #beganAt = 0
  /** Number of waiting calls at the previous check. */
  #seenCount = 0
  /** Number of calls in flight. */
  #openCount = 0
  /** Whether several clients are making calls concurrently. */
  #isConcurrent = false

  constructor(options: SharedTurnsOptions) {
    this.#options = options
    this.#nextTurn = options.nextTurn ?? ((callback) => void setImmediate(callback))
  }

  /** Starts the call, immediately or after a short delay, and settles with its outcome. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    await new Promise<void>((begin) => this.begin(begin))
    try {
      return await call()
    } finally {
      this.end(1)
    }
  }

  /** Like `run`, for callers that report completion themselves with `end`. Calls start in arrival order. */
  begin(call: () => void): void {
    this.#isConcurrent ||= this.#openCount > 0
    if (this.#isConcurrent) {
      this.#add(call)
      return
    }
    this.#openCount += 1
    call()
  }

  /** Records that `count` calls have finished. */
  end(count: number): void {
    this.#openCount -= count
  }

  #add(begin: () => void): void {
    this.#waiting.push(begin)
    if (this.#waiting.length > 1) return
    this.#beganAt = this.#options.now()
    this.#seenCount = 0
    this.#nextTurn(() => this.#poll())
  }

  #poll(): void {
    const isGrowing = this.#waiting.length > this.#seenCount
    this.#seenCount = this.#waiting.length
    if (isGrowing && this.#options.now() - this.#beganAt < GATHER_MS) {
      this.#nextTurn(() => this.#poll())
      return
    }
    const waiting = this.#waiting
    this.#waiting = []
    this.#isConcurrent = waiting.length > 1
    this.#openCount += waiting.length
    for (const begin of waiting) begin()
  }
}
