// Decides when a leader compares the members without being asked, and notices the voters that take no part.
import { isVoter } from '../../core/quorum.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Interval between two comparisons, in election timeouts. */
const INTERVAL_TIMEOUTS = 20
/** A new leader also compares after 1, 2, 4 and so on up to this many entries, so that a new mistake shows early. */
const MAX_EARLY_ENTRIES = 256
/** The early comparisons are left out while summarizing the state takes longer than this, in ms. */
const MAX_EARLY_MS = 5
/** A running voter is reported once it hasn't been compared for this many intervals. */
const OVERDUE_INTERVALS = 3

/** A voter that is running, and hasn't answered a comparison for `forMs`. */
export interface UncomparedVoter {
  readonly id: NodeId
  readonly forMs: number
}

export class ComparisonSchedule {
  readonly #runtime: NodeRuntime
  readonly #summaries: { readonly durationMs: number }
  #nextAt = 0
  /** This leader's last index when it began to serve; null before that. */
  #firstIndex: LogIndex | null = null
  /** The number of entries after that index at which it next compares early. */
  #earlyCount = 1
  /** For each running member, since when this leader has been waiting for a whole answer. */
  #waitingSince = new Map<NodeId, number>()

  constructor(runtime: NodeRuntime, summaries: { readonly durationMs: number }) {
    this.#runtime = runtime
    this.#summaries = summaries
  }

  /** Called when this node has gained or lost leadership. */
  reset(): void {
    this.#firstIndex = null
    this.#earlyCount = 1
    this.#waitingSince.clear()
  }

  /** Brings the next comparison forward to this time at the latest. */
  hurry(at: number): void {
    this.#nextAt = Math.min(this.#nextAt, at)
  }

  /** Returns whether the interval has passed, and then begins the next one. */
  takeInterval(): boolean {
    const { now } = this.#runtime.state
    if (now < this.#nextAt) return false
    this.#nextAt = now + this.#intervalMs
    return true
  }

  /** On a leader that serves: returns whether an early comparison is due, and then schedules the next one. */
  takeEarly(): boolean {
    if (this.#earlyCount > MAX_EARLY_ENTRIES) return false
    const { lastIndex } = this.#runtime.state.log
    this.#firstIndex ??= lastIndex
    const entryCount = lastIndex - this.#firstIndex
    if (entryCount < this.#earlyCount) return false
    while (this.#earlyCount <= entryCount) this.#earlyCount *= 2
    return this.#summaries.durationMs <= MAX_EARLY_MS
  }

  /** Called when a comparison begins. The time for which a member was down doesn't count against it. */
  onAsked(running: readonly NodeId[]): void {
    const { now } = this.#runtime.state
    this.#waitingSince = new Map(running.map((id) => [id, this.#waitingSince.get(id) ?? now]))
  }

  onCompared(id: NodeId): void {
    this.#waitingSince.delete(id)
  }

  /** On the leader: returns those of the running members that vote and are overdue. */
  overdueVoters(running: readonly NodeId[]): readonly UncomparedVoter[] {
    const { now, quorum } = this.#runtime.state
    return running
      .map((id) => ({ id, forMs: now - (this.#waitingSince.get(id) ?? now) }))
      .filter(({ id, forMs }) => forMs >= OVERDUE_INTERVALS * this.#intervalMs && isVoter(quorum, id))
  }

  get #intervalMs(): number {
    return INTERVAL_TIMEOUTS * this.#runtime.settings.electionTimeoutMs
  }
}
