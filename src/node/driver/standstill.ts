// A voter without a leader that lacks entries of which it knows that they are committed. It neither leads nor votes for a log without
// them (H131), so the cluster may stand still although a majority runs. Only notices that.
import { mayLead } from '../../core/old-disk.js'
import { isVoter } from '../../core/quorum.js'
import { RULES } from '../../core/rules.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'

/** What a voter without a leader waits for: a candidate that has the committed entries which it lacks itself. */
export interface Standstill {
  /** Entries up to here are committed. */
  readonly commitIndex: LogIndex
  /** The leader that said so, and had them. */
  readonly toldBy: NodeId
}

/** Without a leader for so many election timeouts. A follower that lags is in the same state during any election. */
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

  /** @param onBegin - called once for each time without a leader */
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

  /** To be called in each turn. A voter without a leader has one at each election timeout. */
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
