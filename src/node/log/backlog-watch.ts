// Estimates from the state machine's recent speed how long it will take to apply the waiting entries, and reports long
// backlogs to the core. It measures only while entries are continuously waiting, so it costs almost nothing on a node
// that keeps up.
import type { LogIndex } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Maximum number of backlog estimates per election timeout. */
const SAMPLES_PER_TIMEOUT = 4
/** Weight of earlier samples in the apply speed. Smoothing keeps a run of cheap entries from hiding a backlog. */
const DECAY = 0.75

export class BacklogWatch {
  readonly #runtime: NodeRuntime
  /** When the current measurement of the apply speed began; null while no entry is waiting. */
  #sampledAt: number | null = null
  #sampledIndex: LogIndex = 0
  /** Weighted totals of the time spent applying and of the entries applied. */
  #busyMs = 0
  #entryCount = 0
  #isReported = false

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /** Updates the backlog estimate. Called after each pass of the driver's loop that leaves an entry unapplied. */
  measure(now: number): void {
    const { appliedIndex, settings, state, rules } = this.#runtime
    const sampleMs = settings.electionTimeoutMs / SAMPLES_PER_TIMEOUT
    const tookMs = now - (this.#sampledAt ?? Number.NEGATIVE_INFINITY)
    if (tookMs < sampleMs) return
    const appliedCount = appliedIndex - this.#sampledIndex
    this.#sampledAt = now
    this.#sampledIndex = appliedIndex
    // Skip the first sample, and any sample during which the process was paused, because neither measures the apply
    // speed (H105).
    if (tookMs > sampleMs + settings.electionTimeoutMs) return
    const weight = appliedCount > 0 ? DECAY : 1
    this.#busyMs = weight * this.#busyMs + tookMs
    this.#entryCount = weight * this.#entryCount + appliedCount
    // Exclude the entry that is being applied, because a single slow entry is a stall, not a backlog.
    const waitingCount = Math.max(0, rules.applicable(state.commitIndex, state.persistedIndex) - appliedIndex - 1)
    this.#report((waitingCount * this.#busyMs) / Math.max(1, this.#entryCount))
  }

  /** Leaves the time since the last sample out of the apply speed, because a snapshot has taken it. */
  skip(now: number): void {
    if (this.#sampledAt === null) return
    this.#sampledAt = now
    this.#sampledIndex = this.#runtime.appliedIndex
  }

  /** Resets the backlog estimate once all committed entries are applied. */
  ended(): void {
    if (this.#sampledAt === null) return
    this.#sampledAt = null
    this.#busyMs = 0
    this.#entryCount = 0
    this.#report(0)
  }

  #report(backlogMs: number): void {
    const { appliedIndex: index, settings } = this.#runtime
    // Don't report a backlog below one election timeout, because the core ignores it.
    const isLong = backlogMs >= settings.electionTimeoutMs
    if (isLong || this.#isReported) this.#runtime.push({ type: 'applied', index, backlogMs })
    this.#isReported = isLong
  }
}
