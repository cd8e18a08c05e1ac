// Lowers the limit on pending proposals while a full node is too slow for `limits.uncommittedBytes`. Otherwise each
// admitted call would wait behind a full queue, time out, and still be applied, so that no call would succeed. The
// measuring starts only after a refusal, so a load that never fills the queue is neither limited nor slowed down.
import type { Timer } from '../../interfaces/clock.js'
import type { LogBudget } from '../log/log-budget.js'
import type { NodeRuntime } from '../runtime/runtime.js'

const PERIODS_PER_TIMEOUT = 4
/**
 * The shares of a call's timeout that the queues may take. A forwarded call waits in both. Much smaller shares would
 * refuse calls that can succeed.
 */
const QUEUE_SHARES = { leader: 0.7, follower: 0.2 }
/** The lowest limit, so that small commands are still written in batches. */
const MIN_OVERLOAD_LIMIT_BYTES = 64 * 1024

export interface OverloadContext {
  readonly budget: LogBudget
  readonly log: { readonly appliedBytes: number }
  /** The deadline of a call that has no `timeoutMs`. A leader doesn't know those of forwarded calls. */
  readonly defaultTimeoutMs: number
}

export class OverloadLimit {
  /** Total payload of this node's proposals that a leader has appended. The owner adds to it. */
  placedBytes = 0
  readonly #runtime: NodeRuntime
  readonly #context: OverloadContext
  /** Ends the period that is being measured; null while the node isn't overloaded. */
  #timer: Timer | null = null
  #hasRefused = false

  constructor(runtime: NodeRuntime, context: OverloadContext) {
    this.#runtime = runtime
    this.#context = context
  }

  /** Records that a proposal was refused for lack of capacity. */
  refused(): void {
    if (this.#timer !== null) this.#hasRefused = true
    else if (!this.#runtime.isClosed) this.#beginPeriod()
  }

  /** Whether the lowered limit, which must be set, admits a call. It grows with a timeout above the default. */
  admits(sizeBytes: number, timeoutMs: number): boolean {
    const { budget, defaultTimeoutMs } = this.#context
    const factor = Math.max(1, timeoutMs / defaultTimeoutMs)
    return sizeBytes <= budget.overloadCapacityBytes(this.#runtime.state.role === 'leader', 0, factor)
  }

  close(): void {
    this.#timer?.cancel()
  }

  #beginPeriod(): void {
    const { clock, settings } = this.#runtime
    const { log, defaultTimeoutMs } = this.#context
    // A period must span a round trip. Otherwise even a short queue would seem too long, and shrink in every period.
    const periodMs = Math.max(defaultTimeoutMs / PERIODS_PER_TIMEOUT, settings.electionTimeoutMs)
    const { appliedBytes } = log
    const { placedBytes } = this
    this.#hasRefused = false
    const perTimeout = defaultTimeoutMs / periodMs
    this.#timer = clock.schedule(clock.now() + periodMs, () =>
      this.#endPeriod({
        appliedBytes: (log.appliedBytes - appliedBytes) * perTimeout,
        placedBytes: (this.placedBytes - placedBytes) * perTimeout,
      }),
    )
  }

  /** Takes the bytes that this node would apply and place within the default timeout, at the period's speed. */
  #endPeriod({ appliedBytes, placedBytes }: Record<'appliedBytes' | 'placedBytes', number>): void {
    const { budget } = this.#context
    const isLeader = this.#runtime.state.role === 'leader'
    if (!this.#hasRefused && budget.isHalfFree(isLeader)) {
      budget.overloadLimitBytes = null
      this.#timer = null
      return
    }
    const isLimited = budget.overloadLimitBytes !== null
    // A leader's queue ends at its state machine, and a follower's at the leader's log.
    const drainedBytes = isLeader ? appliedBytes : Math.min(appliedBytes, placedBytes)
    const isTooLong = budget.usedBytes(isLeader) > drainedBytes
    // A period without progress, as during an election, doesn't show how fast the cluster is.
    if (appliedBytes > 0 && (isLimited || isTooLong)) {
      // If the queue has emptied, the limit held the load back, so `drainedBytes` understates the speed.
      const grownBytes = budget.isHalfFree(isLeader) ? 2 * (budget.overloadLimitBytes ?? 0) : 0
      const share = isLeader ? QUEUE_SHARES.leader : QUEUE_SHARES.follower
      const limitBytes = Math.max(Math.floor(drainedBytes * share), grownBytes, MIN_OVERLOAD_LIMIT_BYTES)
      budget.overloadLimitBytes = limitBytes < this.#runtime.settings.limits.uncommittedBytes ? limitBytes : null
      // A higher limit may satisfy `writable`.
      this.#runtime.wake()
    }
    this.#beginPeriod()
  }
}
