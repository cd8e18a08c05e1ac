// Divides each event loop turn between the clients and the node. The node's heartbeats, votes and appends run on the
// same loop, so all clients together get only a few milliseconds per turn, whatever the load. Clients that find the
// budget spent continue in a later turn, in arrival order, so that a constantly busy client can't starve the others.

/**
 * Time budget for all clients in one turn, in ms. A single command may exceed it, because commands are not interrupted.
 */
const TURN_MS = 5

interface TurnBudgetOptions {
  /** Returns monotonic time, in ms. */
  readonly now: () => number
}

export class TurnBudget {
  readonly #now: () => number
  /** Time at which client work began in this turn, or null if it hasn't yet. */
  #beganAt: number | null = null
  /** Clients waiting for a later turn. */
  readonly #waiting: (() => void)[] = []

  constructor({ now }: TurnBudgetOptions) {
    this.#now = now
  }

  /** Whether this turn's budget is used up. Check it before each unit of work. */
  get isSpent(): boolean {
    const now = this.#now()
    if (this.#beganAt !== null) return now - this.#beganAt >= TURN_MS
    this.#beganAt = now
    setImmediate(() => {
      this.#beganAt = null
    })
    return false
  }

  /** Resolves in a later turn that has budget left. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      setImmediate(() => this.#resumeNext())
    })
  }

  /**
   * Resumes the oldest waiter. Scheduled once per waiter, so each waiter's work runs before the budget is checked for
   * the next.
   */
  #resumeNext(): void {
    if (this.isSpent) setImmediate(() => this.#resumeNext())
    else this.#waiting.shift()?.()
  }
}
