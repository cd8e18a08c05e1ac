// Detects process pauses: the machine slept, the process was suspended, or one turn took seconds (H105). A duration
// measured across a pause doesn't reflect the speed of a disk or a peer. The core has its own pause detection for
// timers; this one is for log lines and the status.

/** Minimum lateness of a turn that is reported as a pause, in ms. */
export const LONG_PAUSE_MS: number = 2_000

export class PauseWatch {
  readonly #settings: { readonly electionTimeoutMs: number }
  readonly #onPause: (pausedMs: number) => void
  /** Latest time at which the next turn is expected; Infinity before the first turn. */
  #dueAt = Number.POSITIVE_INFINITY
  #wokeAt = Number.NEGATIVE_INFINITY

  /** @param onPause - called once for each pause, by whichever method is called first after it */
  constructor(settings: { readonly electionTimeoutMs: number }, onPause: (pausedMs: number) => void) {
    this.#settings = settings
    this.#onPause = onPause
  }

  /** Records a turn. The core schedules at least two turns per election timeout. */
  onTurn(nowMs: number): void {
    if (nowMs - this.#dueAt >= LONG_PAUSE_MS) this.#recordPause(nowMs)
    this.#expectTurn(Math.max(nowMs, this.#wokeAt))
  }

  /** Time since the last pause, in ms; Infinity if there was none. Also detects a pause that no turn has seen yet. */
  awakeMs(nowMs: number): number {
    if (nowMs - this.#dueAt >= LONG_PAUSE_MS) this.#recordPause(nowMs)
    return nowMs - this.#wokeAt
  }

  #recordPause(nowMs: number): void {
    const pausedMs = nowMs - this.#dueAt
    this.#wokeAt = nowMs
    this.#expectTurn(nowMs)
    this.#onPause(pausedMs)
  }

  #expectTurn(nowMs: number): void {
    this.#dueAt = nowMs + this.#settings.electionTimeoutMs / 2
  }
}
