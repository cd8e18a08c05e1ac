// Estimates log time between entries, as the last entry's timestamp plus the time since it was applied locally. It is
// only used to show remaining time; the log alone decides what has expired. It follows the leader's clock, so a node
// whose own clock is wrong shows the same time.

/** Options of `LogClock`. */
export interface LogClockOptions {
  /** Timestamp of the last entry that the state machine has applied, ms since 1970. */
  readonly logTime: () => number
  /** A monotonic clock, ms. */
  readonly now: () => number
}

/** Estimates log time between two entries. Items expire only when an entry's timestamp says so, never by this clock. */
export class LogClock {
  readonly #logTime: () => number
  readonly #now: () => number
  #base = 0
  #since = 0

  constructor({ logTime, now }: LogClockOptions) {
    this.#logTime = logTime
    this.#now = now
  }

  /**
   * Records the current log time. Call it right after entries are applied, because any delay until the call is not
   * counted.
   */
  observe(): void {
    const logTime = this.#logTime()
    if (logTime === this.#base) return
    this.#base = logTime
    this.#since = this.#now()
  }

  /** The current log time, ms since 1970. */
  now(): number {
    this.observe()
    return this.#base + Math.max(0, Math.floor(this.#now() - this.#since))
  }
}
