// Retries a read-modify-write until it has no conflict. Retries that conflicted on the same key run one after another:
// if they ran concurrently, only one could succeed in each round, and n callers would need n² attempts.
import { after, monotonicNow } from '../../timers.js'
import { LevelError } from '../errors.js'
import { Conflict } from './write-queue.js'

const MAX_TIMER_MS = 2 ** 31 - 1

/** The retries that conflicted on one key. */
interface Line {
  /** Resolves when the last queued retry has finished. */
  last: Promise<void>
  /** Total duration of the retries that succeeded. */
  successMs: number
}

export class ConflictRetries {
  readonly #timeoutMs: number
  readonly #lines = new Map<string, Line>()

  constructor(timeoutMs: number) {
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
    let deadline = monotonicNow() + this.#timeoutMs
    for (let count = 1; conflict !== null; count += 1) {
      const { line, previous, end } = this.#queueFor(Conflict.keyOf(conflict))
      try {
        deadline = await awaitTurn(line, previous, deadline)
        const startMs = monotonicNow()
        if (startMs >= deadline) throw this.#contentionError(count, conflict)
        conflict = await attempt()
        if (conflict === null) line.successMs += monotonicNow() - startMs
      } finally {
        end()
      }
    }
  }

  /** Queues a retry behind earlier retries of the same key. */
  #queueFor(key: string): { readonly line: Line; readonly previous: Promise<void>; readonly end: () => void } {
    const line = this.#lines.get(key) ?? { last: Promise.resolve(), successMs: 0 }
    const previous = line.last
    let resolveTurn: () => void
    const turn = new Promise<void>((resolve) => (resolveTurn = resolve))
    line.last = turn
    this.#lines.set(key, line)
    const end = (): void => {
      if (line.last === turn) this.#lines.delete(key)
      resolveTurn()
    }
    return { line, previous, end }
  }

  #contentionError(count: number, cause: Conflict): LevelError {
    const problem = `other writes kept changing a key for ${this.#timeoutMs} ms (attempts: ${count}), so nothing was written`
    const advice = 'for a key that is written this often, use a command of a LevelState, which needs no retry'
    return new LevelError('LEVEL_CONFLICT', `${problem}: ${advice}`, { cause, retryable: true })
  }
}

/** Resolves when `promise` does, or after `delayMs` if that is sooner. `promise` must not reject. */
export function within(delayMs: number, promise: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const cancel = after(Math.min(Math.max(0, delayMs), MAX_TIMER_MS), resolve)
    void promise.then(cancel).then(resolve)
  })
}

/**
 * Waits for the previous retry, and returns the deadline, postponed by the retries that succeeded in the meantime. The
 * wait ends at that deadline, because an earlier retry may hang.
 */
async function awaitTurn(line: Line, previous: Promise<void>, deadline: number): Promise<number> {
  const base = deadline - line.successMs
  let hasTurn = false
  const turn = previous.then(() => (hasTurn = true))
  while (!hasTurn && monotonicNow() < base + line.successMs) await within(base + line.successMs - monotonicNow(), turn)
  return base + line.successMs
}
