// Estimates how long the state machine needs for the entries that are waiting to be applied, from its recent speed, and
// reports long backlogs to the core. It measures only while entries wait without a break, so it costs almost nothing on
// a node that keeps up.
import type { LogIndex } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Maximum number of estimates per election timeout. */
const SAMPLES_PER_TIMEOUT = 4
/** Weight of the earlier samples. Smoothing keeps a run of cheap entries from hiding a backlog. */
const DECAY = 0.75

export class BacklogWatch {
  readonly #runtime: NodeRuntime
  /** Start of the current sample; null while no entry is waiting. */
  #sampledAt: number | null = null
  #sampledIndex: LogIndex = 0
  /** Weighted totals of the samples so far. */
  #busyMs = 0
  #entryCount = 0
  #isReported = false

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /** Called at the end of each turn in which an entry is waiting. */
  measure(now: number): void {
    const { appliedIndex, settings, state, rules } = this.#runtime
    const sampleMs = settings.electionTimeoutMs / SAMPLES_PER_TIMEOUT
    const tookMs = now - (this.#sampledAt ?? Number.NEGATIVE_INFINITY)
    if (tookMs < sampleMs) return
    const appliedCount = appliedIndex - this.#sampledIndex
    this.#sampledAt = now
    this.#sampledIndex = appliedIndex
    // This is the first sample, or the process was paused, which says nothing about the state machine (H105).
    if (tookMs > sampleMs + settings.electionTimeoutMs) return
    const weight = appliedCount > 0 ? DECAY : 1
    this.#busyMs = weight * this.#busyMs + tookMs
    this.#entryCount = weight * this.#entryCount + appliedCount
    // The entry in progress doesn't count: a single slow entry is a stall, not a backlog.
    const waitingCount = Math.max(0, rules.applicable(state.commitIndex, state.persistedIndex) - appliedIndex - 1)
    this.#report((waitingCount * this.#busyMs) / Math.max(1, this.#entryCount))
  }

  /** Called when no entry is waiting any more. */
  ended(): void {
    if (this.#sampledAt === null) return
    this.#sampledAt = null
    this.#busyMs = 0
    this.#entryCount = 0
    this.#report(0)
  }

  #report(backlogMs: number): void {
    const { appliedIndex: index, settings } = this.#runtime
    // The core treats all backlogs below an election timeout alike.
    const isLong = backlogMs >= settings.electionTimeoutMs
    if (isLong || this.#isReported) this.#runtime.push({ type: 'applied', index, backlogMs })
    this.#isReported = isLong
  }
}
