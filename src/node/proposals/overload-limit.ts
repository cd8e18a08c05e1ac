// Lowers the limit on pending proposals while a node is too slow for its queue. Otherwise each admitted call would wait
// behind that queue, time out, and still be applied, so that no call would succeed. A speed is only an estimate, since
// commands differ in cost. So the limit needs proof: calls keep timing out, or the queue is full. A load that does
// neither is neither limited nor measured.
import type { Timer } from '../../interfaces/clock.js'
import type { LogBudget } from '../log/log-budget.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { ForwardDeadlines } from './forward-deadlines.js'

const PERIODS_PER_TIMEOUT = 4
/**
 * The shares of a call's timeout that the queues may take. A forwarded call waits in both. Much smaller shares would
 * refuse calls that can succeed.
 */
const QUEUE_SHARES = { leader: 0.7, follower: 0.2 }
/** The lowest limit, in commands of the recent average size, so that they are still written in batches. */
const MIN_ADMITTED_COMMANDS = 4
/** The periods in a row in which calls must time out despite progress. The end of a pause can cause one. */
const MIN_LATE_PERIODS = 2

export interface OverloadContext {
  readonly budget: LogBudget
  readonly log: { readonly appliedBytes: number; readonly appliedWeight: number }
  /** The deadline of a call that has no `timeoutMs`. */
  readonly defaultTimeoutMs: number
}

/** What a node has done in one period. */
interface Progress {
  readonly periodMs: number
  readonly appliedBytes: number
  readonly appliedCommands: number
  readonly placedBytes: number
}

/** The evidence of an overload, from its first sign until the load falls. */
class Overload {
  /** Whether a call was refused for `limits.uncommittedBytes`. The limit then applies to every call. */
  isFull = false
  /** The longest timeout that a call has exceeded; 0 if none has. A call with a longer one may still succeed. */
  exceededTimeoutMs = 0
  /** The latest periods in a row with timeouts despite progress, and those without any sign of an overload. */
  latePeriods = 0
  quietPeriods = 0
  /** What has happened in the current period. */
  hasRefused = false
  hasTimedOut = false
}

export class OverloadLimit {
  /** Total payload of this node's proposals that a leader has appended. The owner adds to it. */
  placedBytes = 0
  /** The timeout for which the limit was computed. Longer ones get more in proportion. */
  limitTimeoutMs: number
  readonly forwards: ForwardDeadlines
  readonly #runtime: NodeRuntime
  readonly #context: OverloadContext
  #overload = new Overload()
  /** Ends the period that is being measured; null while there is no sign of an overload. */
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime, context: OverloadContext) {
    this.#runtime = runtime
    this.#context = context
    this.limitTimeoutMs = context.defaultTimeoutMs
    this.forwards = new ForwardDeadlines(runtime, (timeoutMs) => this.timedOut(timeoutMs))
  }

  /** Records that a proposal was refused for lack of capacity. `isFull` is false if only this limit refused it. */
  refused(isFull: boolean): void {
    this.#overload.isFull ||= isFull
    if (this.#timer !== null) this.#overload.hasRefused = true
    else this.#beginPeriod()
  }

  /** Records that a proposal wasn't applied within its timeout. */
  timedOut(timeoutMs: number): void {
    const overload = this.#overload
    overload.exceededTimeoutMs = Math.max(overload.exceededTimeoutMs, timeoutMs)
    if (this.#timer !== null) overload.hasTimedOut = true
    else this.#beginPeriod()
  }

  /**
   * Returns the bytes that the lowered limit still admits, beyond `extraBytes`.
   * @param timeoutMs - undefined for calls that the previous release has forwarded, which only a full node limits
   */
  capacityBytes(timeoutMs: number | undefined, extraBytes = 0): number {
    const { budget, defaultTimeoutMs } = this.#context
    const { isFull, exceededTimeoutMs } = this.#overload
    if (!isFull && (timeoutMs === undefined || timeoutMs > exceededTimeoutMs)) return Number.POSITIVE_INFINITY
    const factor = Math.max(1, (timeoutMs ?? defaultTimeoutMs) / this.limitTimeoutMs)
    return budget.overloadCapacityBytes(this.#runtime.state.role === 'leader', extraBytes, factor)
  }

  close(): void {
    this.#timer?.cancel()
  }

  #beginPeriod(): void {
    const { clock, settings, isClosed } = this.#runtime
    if (isClosed) return
    const { log, defaultTimeoutMs } = this.#context
    // A period must span a round trip. Otherwise even a short queue would seem too long, and shrink in every period.
    const periodMs = Math.max(defaultTimeoutMs / PERIODS_PER_TIMEOUT, settings.electionTimeoutMs)
    const { appliedBytes, appliedWeight } = log
    const { placedBytes } = this
    this.#overload.hasRefused = false
    this.#overload.hasTimedOut = false
    this.#timer = clock.schedule(clock.now() + periodMs, () =>
      this.#endPeriod({
        periodMs,
        appliedBytes: log.appliedBytes - appliedBytes,
        appliedCommands: log.appliedWeight - appliedWeight,
        placedBytes: this.placedBytes - placedBytes,
      }),
    )
  }

  #endPeriod(progress: Progress): void {
    const { budget } = this.#context
    const overload = this.#overload
    const isLeader = this.#runtime.state.role === 'leader'
    const isQuiet = !overload.hasRefused && !overload.hasTimedOut && budget.isHalfFree(isLeader)
    overload.quietPeriods = isQuiet ? overload.quietPeriods + 1 : 0
    // A limit outlasts a short lull, because proving the overload again would cost another round of timeouts. But an
    // idle leader has caught up, and the refusals of recurring bursts would otherwise keep its limit in force for ever.
    const hasFallen = overload.quietPeriods >= PERIODS_PER_TIMEOUT || (isLeader && budget.usedBytes(true) === 0)
    if (isQuiet && (budget.overloadLimitBytes === null || hasFallen)) {
      budget.overloadLimitBytes = null
      this.#overload = new Overload()
      this.#timer = null
      return
    }
    // A period without progress, as during an election, doesn't show how fast the cluster is.
    const hasProgress = progress.appliedBytes > 0
    overload.latePeriods = hasProgress && overload.hasTimedOut ? overload.latePeriods + 1 : 0
    const isProven = overload.isFull || overload.latePeriods >= MIN_LATE_PERIODS || budget.overloadLimitBytes !== null
    if (hasProgress && isProven) this.#adjust(progress)
    this.#beginPeriod()
  }

  /** Sets the limit to what the node finishes in time, at the speed of the last period. */
  #adjust({ periodMs, appliedBytes, appliedCommands, placedBytes }: Progress): void {
    const { budget, defaultTimeoutMs } = this.#context
    const isLeader = this.#runtime.state.role === 'leader'
    // A period can't measure a queue that is much shorter than itself.
    const timeoutMs = Math.min(
      defaultTimeoutMs,
      Math.max(periodMs, this.#overload.exceededTimeoutMs || defaultTimeoutMs),
    )
    // A leader's queue ends at its state machine, and a follower's at the leader's log.
    const drainedBytes = ((isLeader ? appliedBytes : Math.min(appliedBytes, placedBytes)) * timeoutMs) / periodMs
    if (budget.overloadLimitBytes === null && budget.usedBytes(isLeader) <= drainedBytes) return
    // If the queue has emptied, `drainedBytes` understates the speed. After a refusal, the limit held the load back.
    const growth = this.#overload.hasRefused ? 2 : 1
    const grownBytes = budget.isHalfFree(isLeader) ? growth * (budget.overloadLimitBytes ?? 0) : 0
    const share = isLeader ? QUEUE_SHARES.leader : QUEUE_SHARES.follower
    const leastBytes = Math.ceil((MIN_ADMITTED_COMMANDS * appliedBytes) / Math.max(1, appliedCommands))
    const limitBytes = Math.max(Math.floor(drainedBytes * share), grownBytes, leastBytes)
    budget.overloadLimitBytes = limitBytes < this.#runtime.settings.limits.uncommittedBytes ? limitBytes : null
    this.limitTimeoutMs = timeoutMs
    // A higher limit may satisfy `writable`.
    this.#runtime.wake()
  }
}
