// Lets the calls of many clients begin in the same turn of the event loop, because the library makes one append of all
// writes of a turn, and one round of all reads. Clients that were answered together ask again one after the other, over
// many turns; an append for each turn would cost all nodes several times as much. So while several clients ask, a call
// waits as long as each turn brings more calls, for GATHER_MS at most. A single client never waits. Calls are only
// delayed: each keeps its own result and its own failure.

/** Longest wait for others, ms. */
export const GATHER_MS = 1

interface SharedTurnsOptions {
  /** Ms of a monotonic clock. */
  readonly now: () => number
  /** Runs `look` after what arrives in this turn of the event loop. @defaultValue setImmediate */
  readonly nextTurn?: (look: () => void) => void
}

export class SharedTurns {
  readonly #options: SharedTurnsOptions
  readonly #nextTurn: (look: () => void) => void
  /** Begin the calls that wait. */
  #waiting: (() => void)[] = []
  #beganAt = 0
  /** Calls at the last look. */
  #seenCount = 0
  /** Calls that are under way. */
  #openCount = 0
  /** Whether several clients ask at the same time. */
  #hasCompany = false

  constructor(options: SharedTurnsOptions) {
    this.#options = options
    this.#nextTurn = options.nextTurn ?? ((look) => void setImmediate(look))
  }

  /** Begins the call, now or soon; settles as it does. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    await new Promise<void>((begin) => this.begin(begin))
    try {
      return await call()
    } finally {
      this.end(1)
    }
  }

  /** The same for callers that report completion themselves. Calls start in arrival order. */
  begin(call: () => void): void {
    this.#hasCompany ||= this.#openCount > 0
    if (this.#hasCompany) {
      this.#add(call)
      return
    }
    this.#openCount += 1
    call()
  }

  /** That many calls have finished. */
  end(count: number): void {
    this.#openCount -= count
  }

  #add(begin: () => void): void {
    this.#waiting.push(begin)
    if (this.#waiting.length > 1) return
    this.#beganAt = this.#options.now()
    this.#seenCount = 0
    this.#nextTurn(() => this.#look())
  }

  #look(): void {
    const isGrowing = this.#waiting.length > this.#seenCount
    this.#seenCount = this.#waiting.length
    if (isGrowing && this.#options.now() - this.#beganAt < GATHER_MS) {
      this.#nextTurn(() => this.#look())
      return
    }
    const waiting = this.#waiting
    this.#waiting = []
    this.#hasCompany = waiting.length > 1
    this.#openCount += waiting.length
    for (const begin of waiting) begin()
  }
}
