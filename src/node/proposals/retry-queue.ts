// Holds proposals that were rejected because of a leadership transfer or a deposed leader. No leader accepted them, so
// they wait here, within their own deadlines, and are forwarded again in their original order.
import type { Term } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { ProposalCall } from './proposal-call.js'
import { PROPOSALS_WAIT, type NodeRuntime } from '../runtime/runtime.js'

/** How many heartbeat intervals held-back calls wait for the answer to another forward, which may be lost. */
export const MAX_WAIT_INTERVALS = 5

interface Refused {
  readonly number: number
  readonly calls: readonly ProposalCall[]
}

/**
 * Queue of rejected forwards. It is bounded by the forward window, because no new forward starts while it is non-empty.
 */
export class RetryQueue {
  readonly #runtime: NodeRuntime
  #refused: Refused[] = []
  #term: Term = 0
  /** Heartbeat intervals since the last refusal. */
  #intervals = 0
  #timer: Timer | undefined

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  get isEmpty(): boolean {
    return this.#refused.length === 0
  }

  /** Adds a forward that the leader of `term` rejected. */
  add(refused: Refused, term: Term): void {
    this.#refused.push(refused)
    this.#term = Math.max(this.#term, term)
    this.#intervals = 0
    this.#arm()
  }

  /** Whether the calls have waited too long for the response to another forward. */
  get isOverdue(): boolean {
    return this.#intervals >= MAX_WAIT_INTERVALS
  }

  /**
   * Removes and returns the calls of forwards up to `number`, which were overtaken and can no longer be retried in
   * order.
   */
  takeOvertaken(number: number): readonly ProposalCall[] {
    const overtaken = this.#refused.filter((refused) => refused.number <= number)
    this.#refused = this.#refused.filter((refused) => refused.number > number)
    return overtaken.flatMap(({ calls }) => calls)
  }

  /** Removes and returns all calls in order once they may be retried; [] until then. */
  take(term: Term): readonly ProposalCall[] {
    if (this.isEmpty || !(this.#intervals > 0 || term > this.#term)) return []
    const refused = this.#refused.sort((one, other) => one.number - other.number)
    this.#refused = []
    return refused.flatMap(({ calls }) => calls)
  }

  /** Starts the retry timer. The same leader is retried only after a heartbeat interval. */
  #arm(): void {
    const { clock, settings } = this.#runtime
    this.#timer ??= clock.schedule(clock.now() + settings.heartbeatIntervalMs, () => {
      this.#timer = undefined
      this.#intervals += 1
      this.#runtime.push(PROPOSALS_WAIT)
      if (!this.isEmpty) this.#arm()
    })
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#refused = []
  }
}
