// Detects a voter that has no leader and is missing entries that it knows to be committed. Such a voter neither becomes
// leader nor votes for a candidate without those entries (H131), so the cluster may stall even though a majority is
// running. This file only detects the condition.
import { mayLead } from '../../core/disk-rollback.js'
import { isVoter } from '../../core/quorum.js'
import { RULES } from '../../core/rules.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { LogStore } from '../../interfaces/log-store.js'
import { KNOWN_COMMIT_MARKER } from '../failures/markers.js'

/** What a voter without a leader is waiting for: a candidate that has the committed entries that the voter is missing. */
export interface Standstill {
  /** Highest index known to be committed. */
  readonly commitIndex: LogIndex
  /** The leader that reported the entries as committed, and therefore had them. */
  readonly toldBy: NodeId
  /** Where the commit index is persisted, for example `the file '…'`. Omitted if a restart loses it. */
  readonly recordedIn?: string | undefined
}

/**
 * How many election timeouts a voter that lacks committed entries must go without a leader before this is reported. The
 * delay is needed because any lagging follower is briefly in that state during an election.
 */
const LEADERLESS_TIMEOUTS = 3

interface StandstillOptions {
  readonly id: NodeId
  readonly settings: { readonly electionTimeoutMs: number }
  readonly logStore?: Pick<LogStore, 'markers'>
}

export class BlockedElectionWatch {
  readonly #options: StandstillOptions
  readonly #onBegin: (standstill: Standstill) => void
  /** When the leader was lost; null while a leader is known. */
  #leaderlessSince: number | null = null
  #current: Standstill | null = null

  /** @param onBegin - called once for each period without a leader */
  constructor(options: StandstillOptions, onBegin: (standstill: Standstill) => void) {
    this.#options = options
    this.#onBegin = onBegin
  }

  /**
   * The committed entries that this leaderless voter is waiting for, as of the last `update`; null if it isn't stuck in
   * that way.
   */
  get current(): Standstill | null {
    return this.#current
  }

  /** When the leader was lost, as of the last update; null while a leader is known. */
  get leaderlessSince(): number | null {
    return this.#leaderlessSince
  }

  /** Re-evaluates the condition. Call it on every turn; a voter without a leader has one at each election timeout. */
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
    const recordedIn = this.#options.logStore?.markers?.describe(KNOWN_COMMIT_MARKER)
    this.#current = Object.freeze({ commitIndex, toldBy, ...(recordedIn === undefined ? {} : { recordedIn }) })
    this.#onBegin(this.#current)
  }
}
