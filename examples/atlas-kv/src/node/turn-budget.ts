// Shares each event loop turn between the clients and the node. The node's heartbeats, votes and appends run in the same loop, so all
// clients together get a few milliseconds per turn, however much they ask for. Clients that find the budget spent continue in a later turn,
// in arrival order: a client that always has more work must not take every turn from the others.

/** What clients may take of one turn, ms. A single command may take longer, because it runs as a whole. */
const TURN_MS = 5

interface TurnBudgetOptions {
  /** Ms of a monotonic clock. */
  readonly now: () => number
}

export class TurnBudget {
  readonly #now: () => number
  /** When clients began to work in this turn; null before. */
  #beganAt: number | null = null
  /** Wait for a later turn. */
  readonly #waiting: (() => void)[] = []

  constructor({ now }: TurnBudgetOptions) {
    this.#now = now
  }

  /** Asked before each piece of work. */
  get isSpent(): boolean {
    const now = this.#now()
    if (this.#beganAt !== null) return now - this.#beganAt >= TURN_MS
    this.#beganAt = now
    setImmediate(() => {
      this.#beganAt = null
    })
    return false
  }

  /** Resolves in a later turn in which there is time left. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      setImmediate(() => this.#letOneGo())
    })
  }

  /** Called once for each that waits. What one of them does happens before the next call. */
  #letOneGo(): void {
    if (this.isSpent) setImmediate(() => this.#letOneGo())
    else this.#waiting.shift()?.()
  }
}
