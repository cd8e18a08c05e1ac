// Commands that touch many keys run in slices, so that they don't block the event loop. In the meantime the node
// applies nothing else and runs no queries, so a half-applied command is never visible.
import type { KvResult } from './command.js'

/** Number of keys or commands processed per event loop turn. */
export const TURN_STEPS = 1_000
/** Factor by which uninterruptible work may exceed TURN_STEPS in one turn. */
const LONGEST_TURN = 50

/** A command in progress. Yields whenever it has used up an event loop turn, and finally returns the result. */
export type Work = Generator<undefined, KvResult>

/** Counts the steps of one log entry, including all nested commands. */
export class Steps {
  /** Lua steps used by the entry's scripts so far. */
  luaSteps = 0
  #left = TURN_STEPS
  #taken = 0

  /** Total steps so far. */
  get taken(): number {
    return this.#taken
  }

  /**
   * Counts uninterruptible work. It is discounted against the turn's budget, because blocking for a few milliseconds is
   * acceptable.
   */
  add(steps: number): void {
    this.#taken += steps
    this.#left -= steps / LONGEST_TURN
  }

  /** Counts steps, and returns whether the turn's budget is used up. */
  count(steps = 1): boolean {
    this.#taken += steps
    this.#left -= steps
    if (this.#left > 0) return false
    this.#left = TURN_STEPS
    return true
  }
}

export function isWork(result: KvResult | Work): result is Work {
  return typeof result === 'object' && result !== null && 'next' in result
}

/** Runs work to completion. Returns the result synchronously if the work fits in one turn, and otherwise a promise. */
export function settle(result: KvResult | Work): KvResult | Promise<KvResult> {
  if (!isWork(result)) return result
  const first = result.next()
  return first.done === true ? first.value : finish(result)
}

async function finish(work: Work): Promise<KvResult> {
  for (;;) {
    await new Promise((resolve) => setImmediate(resolve))
    const step = work.next()
    if (step.done === true) return step.value
  }
}
