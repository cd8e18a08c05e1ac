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
  /** Number of heartbeat intervals since a leader last rejected a forwarded batch. */
  #intervals = 0
  #timer: Timer | undefined

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  get isEmpty(): boolean {
    return this.#refused.length === 0
  }

  /** Queues a forwarded batch for a retry after the leader of `term` rejected it. */
  add(refused: Refused, term: Term): void {
    this.#refused.push(refused)
    this.#term = Math.max(this.#term, term)
    this.#intervals = 0
    this.#arm()
  }

  /** Whether the calls queued for a retry have waited too long for the leader to answer the other forwarded batches. */
  get isOverdue(): boolean {
    return this.#intervals >= MAX_WAIT_INTERVALS
  }

  /**
   * Removes and returns the calls of the forwarded batches up to `number`. A later batch may already be in the log, so
   * retrying them would break call order.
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

  /** Starts the retry timer. A batch is resent to the leader that rejected it only after a heartbeat interval. */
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
