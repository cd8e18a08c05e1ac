// Reconnect backoff: exponential, capped and jittered, so that a restarted node isn't dialled by all its peers at the
// same time. A connection counts as a success only if it lasted for a while, so a node that is refused right after the
// hello also backs off.

const FIRST_MS = 50
const MAX_MS = 1000

export class Backoff {
  readonly #random: () => number
  #failures = 0
  #retryAtMs = 0

  /** `random` returns a number in [0, 1). */
  constructor(random: () => number) {
    this.#random = random
  }

  /** Earliest time to dial again, by the clock passed to `failed`; 0 if there is no delay. */
  get retryAtMs(): number {
    return this.#retryAtMs
  }

  /** Records a connection that failed or ended after `livedMs`, which is 0 if it was never established. */
  failed(nowMs: number, livedMs: number): void {
    if (livedMs >= MAX_MS) return this.reset()
    const delayMs = Math.min(MAX_MS, FIRST_MS * 2 ** Math.min(this.#failures, 10))
    this.#failures += 1
    this.#retryAtMs = nowMs + delayMs * (0.5 + this.#random() / 2)
  }

  /** Resets the backoff, because the peer is known to be reachable. */
  reset(): void {
    this.#failures = 0
    this.#retryAtMs = 0
  }
}
