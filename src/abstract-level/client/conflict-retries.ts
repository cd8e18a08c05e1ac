// Retries a read-modify-write until it has no conflict. Retries that conflicted on the same key run one after another:
// if they ran concurrently, only one could succeed in each round, and n callers would need n² attempts.
import type { Clock } from '../../interfaces/clock.js'
import { LevelError } from '../errors.js'
import type { Conflict } from './write-queue.js'

/** The retries that conflicted on one key. */
interface KeyQueue {
  /** Resolves when the last queued retry has finished. */
  last: Promise<void>
  /** Total duration of the retries that succeeded. */
  successMs: number
}

export class ConflictRetries {
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #queues = new Map<string, KeyQueue>()

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock
    this.#timeoutMs = timeoutMs
  }

  /**
   * Repeats `attempt` until its write has no conflict. The timeout starts at the first conflict, and excludes the wait
   * for other retries that succeed, so that a long queue doesn't fail its last callers.
   * @param attempt - resolves with the conflict of its own write, if any
   * @throws LevelError LEVEL_CONFLICT after the timeout; what `attempt` throws
   */
  async run(attempt: () => Promise<Conflict | null>): Promise<void> {
    let conflict = await attempt()
    let deadline = this.#clock.now() + this.#timeoutMs
    for (let count = 1; conflict !== null; count += 1) {
      const { queue, previous, end } = this.#enqueue(conflict.storedKey)
      try {
        deadline = await awaitTurn(this.#clock, queue, previous, deadline)
        const startMs = this.#clock.now()
        if (startMs >= deadline) throw this.#contentionError(count, conflict)
        conflict = await attempt()
        if (conflict === null) queue.successMs += this.#clock.now() - startMs
      } finally {
        end()
      }
    }
  }

  /** Queues a retry after earlier retries of the same key. */
  #enqueue(key: string): { readonly queue: KeyQueue; readonly previous: Promise<void>; readonly end: () => void } {
    const queue = this.#queues.get(key) ?? { last: Promise.resolve(), successMs: 0 }
    const previous = queue.last
    const { promise: turn, resolve: resolveTurn } = Promise.withResolvers<void>()
    queue.last = turn
    this.#queues.set(key, queue)
    const end = (): void => {
      if (queue.last === turn) this.#queues.delete(key)
      resolveTurn()
    }
    return { queue, previous, end }
  }

  #contentionError(count: number, cause: Conflict): LevelError {
    const problem = `other writes kept changing a key for ${this.#timeoutMs} ms (attempts: ${count}), so nothing was written`
    const advice = 'for a key that is written this often, use a command of a LevelState, which needs no retry'
    return new LevelError('LEVEL_CONFLICT', `${problem}: ${advice}`, { cause, retryable: true })
  }
}

/** Resolves when `promise` does, or at `deadline` if that is sooner. `promise` must not reject. */
export function until(clock: Clock, deadline: number, promise: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = deadline === Number.POSITIVE_INFINITY ? null : clock.schedule(deadline, resolve)
    void promise.then(() => timer?.cancel()).then(resolve)
  })
}

/**
 * Waits for the previous retry, and returns the deadline, postponed by the retries that succeeded in the meantime. The
 * wait ends at that deadline, because an earlier retry may hang.
 */
async function awaitTurn(clock: Clock, queue: KeyQueue, previous: Promise<void>, deadline: number): Promise<number> {
  const base = deadline - queue.successMs
  let hasTurn = false
  const turn = previous.then(() => (hasTurn = true))
  while (!hasTurn && clock.now() < base + queue.successMs) await until(clock, base + queue.successMs, turn)
  return base + queue.successMs
}
