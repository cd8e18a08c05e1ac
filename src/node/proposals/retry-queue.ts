// Proposals that were refused by a leader that is handing over, or by a node that no longer leads. No leader accepted them, so they wait
// here, within their own deadlines, and are forwarded again. Their order is preserved when they are requeued.
import type { Term } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { ProposalCall } from './proposal-call.js'
import { PROPOSALS_WAIT, type NodeRuntime } from '../runtime/runtime.js'

/** How many heartbeat intervals held-back calls wait for the answer to another forward, which may be lost. */
export const PATIENCE_INTERVALS = 5

interface Refused {
  readonly number: number
  readonly calls: readonly ProposalCall[]
}

/** Bounded by the number of forwards that may be open: no other forward begins while these wait. */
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

  /** The leader of `term` refused the forward `number`. */
  add(refused: Refused, term: Term): void {
    this.#refused.push(refused)
    this.#term = Math.max(this.#term, term)
    this.#intervals = 0
    this.#arm()
  }

  /** The answer that these calls wait for won't come. */
  get isOverdue(): boolean {
    return this.#intervals >= PATIENCE_INTERVALS
  }

  /** Removes the calls of forwards up to `number`: something later has overtaken them, so their place in the order is gone. */
  takeOvertaken(number: number): readonly ProposalCall[] {
    const overtaken = this.#refused.filter((refused) => refused.number <= number)
    this.#refused = this.#refused.filter((refused) => refused.number > number)
    return overtaken.flatMap(({ calls }) => calls)
  }

  /** Removes all calls, in their order, once they may go; [] before. */
  take(term: Term): readonly ProposalCall[] {
    if (this.isEmpty || !(this.#intervals > 0 || term > this.#term)) return []
    const refused = this.#refused.sort((one, other) => one.number - other.number)
    this.#refused = []
    return refused.flatMap(({ calls }) => calls)
  }

  /** The same leader is asked again only after a heartbeat interval. */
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
