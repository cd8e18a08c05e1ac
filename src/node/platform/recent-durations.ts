// Summarizes the durations of one kind of work over the last minute, so that a status shows slow work even if it is
// checked only occasionally.

/** Length of a period, in ms. It is short, so that a few seconds of overload aren't averaged away. */
const PERIOD_MS = 5_000
/** How long a period is kept after its start, in ms. This bounds the number of periods. */
const WINDOW_MS = 60_000

interface Period {
  readonly startMs: number
  longestMs: number
  totalMs: number
}

export class RecentDurations {
  #periods: readonly Period[] = []
  #current: Period | null = null
  #lastEndMs = Number.NEGATIVE_INFINITY

  /** Records work that has just ended. */
  record(nowMs: number, tookMs: number): void {
    if (this.#current === null || nowMs - this.#current.startMs >= PERIOD_MS) {
      this.#current = { startMs: nowMs, longestMs: 0, totalMs: 0 }
      this.#periods = [...this.#recent(nowMs), this.#current]
    }
    this.#current.longestMs = Math.max(this.#current.longestMs, tookMs)
    // Concurrent work counts only once.
    this.#current.totalMs += Math.min(tookMs, nowMs - this.#lastEndMs)
    this.#lastEndMs = nowMs
  }

  /** Returns the longest duration, and the share of its time that the work took in the busiest period. */
  summary(nowMs: number): { readonly longestMs: number; readonly busyRatio: number } {
    const periods = this.#recent(nowMs)
    return {
      longestMs: Math.max(0, ...periods.map(({ longestMs }) => longestMs)),
      busyRatio: Math.min(1, Math.max(0, ...periods.map(({ totalMs }) => totalMs)) / PERIOD_MS),
    }
  }

  #recent(nowMs: number): readonly Period[] {
    return this.#periods.filter(({ startMs }) => nowMs - startMs < WINDOW_MS)
  }
}
