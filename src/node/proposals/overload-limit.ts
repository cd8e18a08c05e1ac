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
 * The shares of a call's timeout that the queues may take. A forwarded call waits in the follower's and the leader's,
 * and then for the follower to apply it: that lag includes the leader's queue. Much smaller shares would refuse calls
 * that can succeed.
 */
const QUEUE_SHARES = { leader: 0.7, follower: 0.2, lag: 0.8 }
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
  /** The log's unapplied bytes when the period began, without the calls that no log holds yet. */
  readonly backlogBytes: number
  /** Counted in entries, because their sizes differ. */
  readonly hasBacklogGrown: boolean
}

/** A queue at the end of a period, and what has left it in that period. */
interface QueueSample {
  readonly usedBytes: number
  readonly doneBytes: number
  readonly share: number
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
  /**
   * A follower's limit on all that it has yet to apply, for one that is slower than the leader; null if there is none.
   * `writable` ignores it, because the writes of other nodes may keep the follower behind for ever.
   */
  #lagLimitBytes: number | null = null
  /** Ends the period that is being measured; null while there is no sign of an overload. */
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime, context: OverloadContext) {
    this.#runtime = runtime
    this.#context = context
    this.limitTimeoutMs = context.defaultTimeoutMs
    this.forwards = new ForwardDeadlines(runtime, (timeoutMs) => this.timedOut(timeoutMs))
  }

  /** The lowest of the lowered limits, in bytes; null if there is none. */
  get limitBytes(): number | null {
    const { overloadLimitBytes } = this.#context.budget
    if (this.#lagLimitBytes === null) return overloadLimitBytes
    return Math.min(this.#lagLimitBytes, overloadLimitBytes ?? Number.POSITIVE_INFINITY)
  }

  /** Records that a proposal was refused for lack of capacity. `isFull` is false if only this limit refused it. */
  refused(isFull: boolean): void {
    this.#overload.isFull ||= isFull
    if (this.#timer !== null) this.#overload.hasRefused = true
    else this.#beginPeriod()
  }

  /** Records that a proposal wasn't applied within its timeout. */
  timedOut(timeoutMs: number): void {
    // Even the shortest limited queue outlasts such a timeout, and a lost message suffices to exceed it.
    if (timeoutMs < (QUEUE_SHARES.leader * this.#context.defaultTimeoutMs) / PERIODS_PER_TIMEOUT) return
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
    const isLeader = this.#runtime.state.role === 'leader'
    const within = (limitBytes: number | null, usedBytes: number): number =>
      limitBytes === null ? Number.POSITIVE_INFINITY : capacityOf(limitBytes * factor, usedBytes + extraBytes)
    return Math.min(
      within(isLeader || isFull ? budget.overloadLimitBytes : null, budget.usedBytes(isLeader)),
      within(isLeader ? null : this.#lagLimitBytes, budget.usedBytes(true)),
    )
  }

  close(): void {
    this.#timer?.cancel()
  }

  #beginPeriod(): void {
    const { clock, settings, isClosed } = this.#runtime
    if (isClosed) return
    const { budget, log, defaultTimeoutMs } = this.#context
    // A period must span a round trip. Otherwise even a short queue would seem too long, and shrink in every period.
    const periodMs = Math.max(defaultTimeoutMs / PERIODS_PER_TIMEOUT, settings.electionTimeoutMs)
    const { appliedBytes, appliedWeight } = log
    const { placedBytes } = this
    const { unappliedEntries } = budget
    const backlogBytes = budget.usedBytes(true) - budget.usedBytes(false)
    this.#overload.hasRefused = false
    this.#overload.hasTimedOut = false
    this.#timer = clock.schedule(clock.now() + periodMs, () =>
      this.#endPeriod({
        periodMs,
        appliedBytes: log.appliedBytes - appliedBytes,
        appliedCommands: log.appliedWeight - appliedWeight,
        placedBytes: this.placedBytes - placedBytes,
        backlogBytes,
        hasBacklogGrown: budget.unappliedEntries > unappliedEntries,
      }),
    )
  }

  #endPeriod(progress: Progress): void {
    const { budget } = this.#context
    const overload = this.#overload
    const isLeader = this.#runtime.state.role === 'leader'
    const isQuiet = !overload.hasRefused && !overload.hasTimedOut && budget.isHalfFree(isLeader)
    const isQueueShort = budget.usedBytes(true) <= progress.appliedBytes
    overload.quietPeriods = isQuiet && isQueueShort ? overload.quietPeriods + 1 : 0
    // A limit outlasts a short lull, because proving the overload again would cost another round of timeouts. But an
    // idle node has caught up, and the refusals of recurring bursts would otherwise keep its limit in force for ever.
    const hasFallen = overload.quietPeriods >= PERIODS_PER_TIMEOUT || budget.usedBytes(true) === 0
    if (isQuiet && (this.limitBytes === null || hasFallen)) {
      budget.overloadLimitBytes = null
      this.#lagLimitBytes = null
      this.#overload = new Overload()
      this.#timer = null
      return
    }
    // A period without progress, as during an election, doesn't show how fast the cluster is.
    const hasProgress = progress.appliedBytes > 0
    overload.latePeriods = hasProgress && overload.hasTimedOut ? overload.latePeriods + 1 : 0
    const isProven = overload.isFull || overload.latePeriods >= MIN_LATE_PERIODS || this.limitBytes !== null
    if (hasProgress && isProven) this.#adjust(progress)
    this.#beginPeriod()
  }

  /** Sets the limits to what the node finishes in time, at the speed of the last period. */
  #adjust({ periodMs, appliedBytes, appliedCommands, placedBytes, backlogBytes, hasBacklogGrown }: Progress): void {
    const { budget, defaultTimeoutMs } = this.#context
    const { exceededTimeoutMs, hasRefused, isFull } = this.#overload
    const isLeader = this.#runtime.state.role === 'leader'
    // A period can't measure a queue that is much shorter than itself.
    const timeoutMs = Math.min(defaultTimeoutMs, Math.max(periodMs, exceededTimeoutMs || defaultTimeoutMs))
    const leastBytes = Math.ceil((MIN_ADMITTED_COMMANDS * appliedBytes) / Math.max(1, appliedCommands))
    const nextLimit = (limitBytes: number | null, { usedBytes, doneBytes, share }: QueueSample): number | null => {
      const drainedBytes = (doneBytes * timeoutMs) / periodMs
      if (limitBytes === null && usedBytes <= Math.max(drainedBytes, leastBytes)) return null
      // If the queue has emptied, `drainedBytes` understates the speed. After a refusal, the limit held the load back.
      const grownBytes = limitBytes !== null && usedBytes < limitBytes / 2 ? (hasRefused ? 2 : 1) * limitBytes : 0
      const nextBytes = Math.max(Math.floor(drainedBytes * share), grownBytes, leastBytes)
      return nextBytes < this.#runtime.settings.limits.uncommittedBytes ? nextBytes : null
    }
    const unapplied = { usedBytes: budget.usedBytes(true), doneBytes: appliedBytes }
    if (isLeader) {
      budget.overloadLimitBytes = nextLimit(budget.overloadLimitBytes, { ...unapplied, share: QUEUE_SHARES.leader })
    } else {
      const doneBytes = Math.min(appliedBytes, placedBytes)
      const unplaced = { usedBytes: budget.usedBytes(false), doneBytes, share: QUEUE_SHARES.follower }
      // Timeouts prove nothing about this queue, because lost forwards stay in it until they time out.
      budget.overloadLimitBytes = isFull ? nextLimit(budget.overloadLimitBytes, unplaced) : null
    }
    // The backlog must have outlasted a timeout, and still grow. That of a catch-up shrinks, and that of a burst is new.
    const isFallingBehind = placedBytes > 0 && hasBacklogGrown && backlogBytes > (appliedBytes * timeoutMs) / periodMs
    const isLagging = !isLeader && exceededTimeoutMs > 0 && (this.#lagLimitBytes !== null || isFallingBehind)
    this.#lagLimitBytes = isLagging ? nextLimit(this.#lagLimitBytes, { ...unapplied, share: QUEUE_SHARES.lag }) : null
    this.limitTimeoutMs = timeoutMs
    // A higher limit may satisfy `writable`.
    this.#runtime.wake()
  }
}

/** Below half of the limit, any size is admitted, so that a batch which follows `writable` isn't refused. */
function capacityOf(limitBytes: number, usedBytes: number): number {
  return usedBytes < limitBytes / 2 ? Number.POSITIVE_INFINITY : Math.max(0, limitBytes - usedBytes)
}
