// Counts failed proposals, and measures the latency of each proposal stage. Only one call at a time is timed, because
// timing all of them would add significantly to the cost of a proposal. The stage is sampled at the end of each turn,
// when the state is consistent.
import type { LogIndex } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { Meter } from '../options/meter.js'
import type { ProposalStage } from '../rules/node-rules.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Minimum interval between the starts of two timed calls, in ms. */
const TIMED_EVERY_MS = 10

/**
 * The stages of a proposal, in order. `queue` ends when it is forwarded or appended, `append` when it is in the
 * leader's log, `write` when it is on this node's disk, `commit` when this node knows that it is committed, and `apply`
 * when this node has applied it.
 */
const STAGES = ['queue', 'append', 'write', 'commit', 'apply'] as const

/** The fields of a `ProposalCall` that are needed to time its stages. */
interface TimedCall {
  readonly stage: ProposalStage
  /** Index of the call's last entry; known once the stage is `appended`. */
  readonly lastIndex: LogIndex
}

export class ProposalMeter {
  readonly #runtime: NodeRuntime
  readonly #meter: Meter
  #call: TimedCall | null = null
  #calledAt = Number.NEGATIVE_INFINITY
  /** When each stage was reached; a missing stage hasn't been reached yet. */
  #reachedAt: number[] = []

  constructor(runtime: NodeRuntime, meter: Meter) {
    this.#runtime = runtime
    this.#meter = meter
  }

  /** Starts timing an accepted call, if a sample is due. */
  began(call: TimedCall): void {
    // Use the time of the core's last event to decide whether a sample is due. It is accurate enough, and avoids
    // reading the clock.
    if (this.#call !== null || this.#runtime.state.now < this.#calledAt + TIMED_EVERY_MS) return
    this.#call = call
    this.#calledAt = this.#runtime.clock.now()
    this.#reachedAt = []
  }

  /** Reports the timings of a settled call, unless `failed` was called for it first. */
  ended(call: TimedCall): void {
    if (call !== this.#call) return
    this.recordStages()
    const meter = this.#meter
    const endedAt = this.#runtime.clock.now()
    // A stage without a recorded time was passed during the call's last event loop turn, so it counts as taking no
    // time.
    const [taken = endedAt, appended = endedAt, written = endedAt, committed = endedAt] = this.#reachedAt
    this.#call = null
    const times = [taken - this.#calledAt, appended - taken, written - appended, committed - appended]
    times.push(endedAt - committed)
    for (const [at, stage] of STAGES.entries()) {
      meter.observe('raft_proposal_stage_seconds', Math.max(0, times[at] ?? 0) / 1_000, { stage })
    }
    meter.observe('raft_proposal_seconds', (endedAt - this.#calledAt) / 1_000)
  }

  /** Counts a call that failed or wasn't admitted. */
  failed(error: unknown, call?: TimedCall): void {
    if (call !== undefined && call === this.#call) this.#call = null
    this.#meter.count('raft_proposals_failed_total', 1, { code: isRaftError(error) ? error.code : 'other' })
  }

  /**
   * Records which stages (such as appended or committed) the sampled proposal has reached. Called once the core has
   * processed the turn's events.
   */
  recordStages(): void {
    if (this.#call === null || this.#call.stage === 'waiting') return
    const { persistedIndex, commitIndex, now } = this.#runtime.state
    const { lastIndex, stage } = this.#call
    const at = Math.max(now, this.#calledAt)
    this.#reachedAt[0] ??= at
    if (stage !== 'appended') return
    this.#reachedAt[1] ??= at
    if (persistedIndex >= lastIndex) this.#reachedAt[2] ??= at
    if (commitIndex >= lastIndex) this.#reachedAt[3] ??= at
  }
}
