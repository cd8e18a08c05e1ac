// Measures a wait, excluding time during which the process was paused: anything that finished in the meantime is only reported in a later
// turn (H105). The caller has to measure it frequently.

export class AwakeWait {
  #beganAt: number
  #measuredAt: number

  constructor(now: number) {
    this.#beganAt = now
    this.#measuredAt = now
  }

  /**
   * Returns the elapsed time at `now`, in ms. A gap of more than `standstillMs` since the last call counts as a pause
   * and restarts the measurement.
   */
  measure(now: number, standstillMs: number): number {
    if (now - this.#measuredAt > standstillMs) this.#beganAt = now
    this.#measuredAt = now
    return now - this.#beganAt
  }

  /** Returns the elapsed time at `now` without checking for a pause, in ms. */
  tookMs(now: number): number {
    return now - this.#beganAt
  }
}
