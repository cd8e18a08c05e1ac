// Retries a read-modify-write until it has no conflict. Retries that conflicted on the same key run one after another:
// if they ran concurrently, only one could succeed in each round, and n callers would need n² attempts.
import { after, monotonicNow } from '../../timers.js'
import { LevelError } from '../errors.js'
import { Conflict } from './write-queue.js'

const MAX_TIMER_MS = 2 ** 31 - 1

export class ConflictRetries {
  readonly #timeoutMs: number
  /** For each contended key, a promise that resolves when the last queued retry has finished. */
  readonly #turns = new Map<string, Promise<void>>()

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /**
   * Repeats `attempt` until its write has no conflict.
   * @param attempt - resolves with the conflict of its own write, if any
   * @throws LevelError LEVEL_CONFLICT after the timeout; what `attempt` throws
   */
  async run(attempt: () => Promise<Conflict | null>): Promise<void> {
    const deadline = monotonicNow() + this.#timeoutMs
    let conflict = await attempt()
    for (let count = 1; conflict !== null; count += 1) {
      const { begun, end } = this.#queueFor(Conflict.keyOf(conflict), deadline)
      try {
        await begun
        if (monotonicNow() >= deadline) throw this.#contentionError(count, conflict)
        conflict = await attempt()
      } finally {
        end()
      }
    }
  }

  /**
   * Queues a retry behind earlier retries of the same key. The wait ends at the deadline, because an earlier retry may
   * hang.
   */
  #queueFor(key: string, deadline: number): { readonly begun: Promise<void>; readonly end: () => void } {
    const previous = this.#turns.get(key) ?? Promise.resolve()
    let resolveTurn: () => void
    const turn = new Promise<void>((resolve) => (resolveTurn = resolve))
    this.#turns.set(key, turn)
    const begun = new Promise<void>((resolve) => {
      const cancel = after(Math.min(Math.max(0, deadline - monotonicNow()), MAX_TIMER_MS), resolve)
      void previous.then(cancel).then(resolve)
    })
    const end = (): void => {
      if (this.#turns.get(key) === turn) this.#turns.delete(key)
      resolveTurn()
    }
    return { begun, end }
  }

  #contentionError(count: number, cause: Conflict): LevelError {
    const problem = `other writes kept changing a key for ${this.#timeoutMs} ms (attempts: ${count}), so nothing was written`
    const advice = 'for a key that is written this often, use a command of a LevelState, which needs no retry'
    return new LevelError('LEVEL_CONFLICT', `${problem}: ${advice}`, { cause, retryable: true })
  }
}
