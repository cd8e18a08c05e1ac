// Detects that the process was paused: its machine slept, it was suspended, or one turn took seconds (H105). Any time measured across a
// pause says nothing about a disk or a peer. The core has its own rule for its timers; this one is for log lines and status.

/** A turn that comes this much too late is worth reporting, ms. */
export const LONG_PAUSE_MS: number = 2_000

export class PauseWatch {
  readonly #settings: { readonly electionTimeoutMs: number }
  readonly #onPause: (pausedMs: number) => void
  /** When the next turn is due at the latest; never, before the first one. */
  #dueAt = Number.POSITIVE_INFINITY
  #wokeAt = Number.NEGATIVE_INFINITY

  /** @param onPause - called once for each pause, by whichever method is called first after it */
  constructor(settings: { readonly electionTimeoutMs: number }, onPause: (pausedMs: number) => void) {
    this.#settings = settings
    this.#onPause = onPause
  }

  /** A core asks for a turn at least twice per election timeout. */
  onTurn(nowMs: number): void {
    this.awakeMs(nowMs)
    this.#expectTurn(Math.max(nowMs, this.#wokeAt))
  }

  /** Time since the last pause, ms; Infinity if there was none. */
  awakeMs(nowMs: number): number {
    const pausedMs = nowMs - this.#dueAt
    if (pausedMs >= LONG_PAUSE_MS) {
      this.#wokeAt = nowMs
      this.#expectTurn(nowMs)
      this.#onPause(pausedMs)
    }
    return nowMs - this.#wokeAt
  }

  #expectTurn(nowMs: number): void {
    this.#dueAt = nowMs + this.#settings.electionTimeoutMs / 2
  }
}
