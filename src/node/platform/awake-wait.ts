// How long something is waited for, without the time in which the process stood still: what ended meanwhile is told in a later
// turn (H105). Somebody has to measure it often.

export class AwakeWait {
  #beganAt: number
  #lookedAt: number

  constructor(now: number) {
    this.#beganAt = now
    this.#lookedAt = now
  }

  /** The wait at `now`, ms. When the last measurement is longer ago than `standstillMs` the wait begins anew. */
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
