// Measures a wait, excluding time during which the process was paused: anything that finished in the meantime is only reported in a later
// turn (H105). The caller has to measure it frequently.

export class AwakeWait {
  #beganAt: number
  #lookedAt: number

  constructor(now: number) {
    this.#beganAt = now
    this.#lookedAt = now
  }

  /** The wait at `now`, ms. If the last measurement is older than `standstillMs`, the wait restarts. */
  measure(now: number, standstillMs: number): number {
    if (now - this.#lookedAt > standstillMs) this.#beganAt = now
    this.#lookedAt = now
    return now - this.#beganAt
  }

  /** The wait at `now` as of the last measurement, ms. */
  tookMs(now: number): number {
    return now - this.#beganAt
  }
}
