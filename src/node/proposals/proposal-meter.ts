// Counts failed proposals, and times how long one takes from stage to stage. Only one call at a time is timed: timing each would cost a
// good part of what a proposal costs. It reads the stage at the end of each turn, when the state is consistent.
import type { LogIndex } from '../../core/types.js'
import { isRaftError } from '../../errors.js'
import type { Meter } from '../options/meter.js'
import type { ProposalStage } from '../rules/node-rules.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Minimum interval between the starts of two timed calls, ms. */
const TIMED_EVERY_MS = 10

/**
 * In order: forwarded from here or appended, in the leader's log, on the disk of this node, committed as far as this node knows, applied
 * here.
 */
const STAGES = ['queue', 'append', 'write', 'commit', 'apply'] as const

/** The fields of a call that are read here. */
interface TimedCall {
  readonly stage: ProposalStage
  /** Known from stage `appended` on. */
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

  /** A call was accepted. */
  began(call: TimedCall): void {
    // The time of the last step is near enough, and costs nothing.
    if (this.#call !== null || this.#runtime.state.now < this.#calledAt + TIMED_EVERY_MS) return
    this.#call = call
    this.#calledAt = this.#runtime.clock.now()
    this.#reachedAt = []
  }

  /** A call has settled: with its result, unless `failed` was called before. */
  ended(call: TimedCall): void {
    if (call !== this.#call) return
    this.noteStages()
    const meter = this.#meter
    const endedAt = this.#runtime.clock.now()
    // Applied in the turn in which it was appended: the stages in between took no measurable time.
    const [taken = endedAt, appended = endedAt, written = endedAt, committed = endedAt] = this.#reachedAt
    this.#call = null
    const times = [taken - this.#calledAt, appended - taken, written - appended, committed - appended]
    times.push(endedAt - committed)
    for (const [at, stage] of STAGES.entries())
      meter.observe('raft_proposal_stage_seconds', Math.max(0, times[at] ?? 0) / 1_000, { stage })
    meter.observe('raft_proposal_seconds', (endedAt - this.#calledAt) / 1_000)
  }

  /** A call ended without a result, or was not even accepted. */
  failed(error: unknown, call?: TimedCall): void {
    if (call !== undefined && call === this.#call) this.#call = null
    this.#meter.count('raft_proposals_failed_total', 1, { code: isRaftError(error) ? error.code : 'other' })
  }

  /** The core has taken what came in this turn. */
  noteStages(): void {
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
