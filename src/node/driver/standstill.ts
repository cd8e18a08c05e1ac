// Detects a voter that has no leader and is missing entries that it knows to be committed. It neither leads nor votes for a log without
// them (H131), so the cluster may stall even though a majority is running. This file only detects the condition.
import { mayLead } from '../../core/disk-rollback.js'
import { isVoter } from '../../core/quorum.js'
import { RULES } from '../../core/rules.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'

/** What a voter without a leader is waiting for: a candidate that has the committed entries that the voter is missing. */
export interface Standstill {
  /** Entries up to here are committed. */
  readonly commitIndex: LogIndex
  /** The leader that reported them as committed, and had them. */
  readonly toldBy: NodeId
}

/** Reported after being without a leader for this many election timeouts. A follower that lags is in the same state during any election. */
const LEADERLESS_TIMEOUTS = 3

interface StandstillOptions {
  readonly id: NodeId
  readonly settings: { readonly electionTimeoutMs: number }
}

export class StandstillWatch {
  readonly #options: StandstillOptions
  readonly #onBegin: (standstill: Standstill) => void
  /** Null while a leader is known. */
  #leaderlessSince: number | null = null
  #current: Standstill | null = null

  /** @param onBegin - called once for each period without a leader */
  constructor(options: StandstillOptions, onBegin: (standstill: Standstill) => void) {
    this.#options = options
    this.#onBegin = onBegin
  }

  /** As of the last update; null for none. */
  get current(): Standstill | null {
    return this.#current
  }

  /** As of the last update; null while a leader is known. */
  get leaderlessSince(): number | null {
    return this.#leaderlessSince
  }

  /** To be called in each turn. A voter without a leader has a turn at each election timeout. */
  update(state: CoreView): void {
    if (state.leaderId !== null) {
      this.#leaderlessSince = null
      this.#current = null
      return
    }
    const { id, settings } = this.#options
    const { now, knownCommitIndex: commitIndex, knownCommitFrom: toldBy } = state
    this.#leaderlessSince ??= now
    if (this.#current !== null || now - this.#leaderlessSince < LEADERLESS_TIMEOUTS * settings.electionTimeoutMs) return
    if (toldBy === null || !isVoter(state.quorum, id) || mayLead({ state, rules: RULES })) return
    this.#current = Object.freeze({ commitIndex, toldBy })
    this.#onBegin(this.#current)
  }
}
