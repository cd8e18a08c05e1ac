// Estimates log time between entries, as the last entry's timestamp plus the time since it was applied locally. It is
// only used to show remaining time; the log alone decides what has expired. It follows the leader's clock, so a node
// whose own clock is wrong shows the same time.

/** Options of `LogClock`. */
export interface LogClockOptions {
  /** Returns the timestamp of the last entry that the state machine has applied, in ms since 1970. */
  readonly logTime: () => number
  /** Returns the time of a monotonic clock, in ms. */
  readonly now: () => number
}

/**
 * Estimates the current log time (the clock in entry timestamps) between two entries. Items never expire by this
 * estimate, only by the timestamp of an applied entry.
 */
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
   * Records the timestamp of the last applied entry, and the local time at which it was seen. Call it right after
   * entries are applied, or the estimate lags by the delay.
   */
  observe(): void {
    const logTime = this.#logTime()
    if (logTime === this.#base) return
    this.#base = logTime
    this.#since = this.#now()
  }

  /** Returns the last applied entry's timestamp plus the time elapsed since then, in ms since 1970. */
  now(): number {
    this.observe()
    return this.#base + Math.max(0, Math.floor(this.#now() - this.#since))
  }
}
