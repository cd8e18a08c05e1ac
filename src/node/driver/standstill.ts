// A voter without a leader that lacks entries of which it knows that they are committed. It neither leads nor votes for a log without
// them (H131), so the cluster may stand still although a majority runs. Only notices that. The words about old disks that the log and
// `diagnose` share are here too.
import { mayLead } from '../../core/old-disk.js'
import type { LostEntries } from '../../core/progress.js'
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

/** The node can't tell an old disk elsewhere from being cut off while the others go on, so each word must hold for both. */
export function standstillText({ commitIndex, toldBy }: Standstill): string {
  return (
    `Entries up to ${commitIndex} were committed, and this node lacks some of them: it waits for a leader that has them. ` +
    `${standstillAdvice(toldBy)} Don't restart this node meanwhile: it would forget that they were committed`
  )
}

/** What ends a standstill, as sentences. `toldBy` had the entries. */
export function standstillAdvice(toldBy: NodeId): string {
  return (
    `Start or reconnect '${toldBy}', or another voter that has them. Only if all of those are lost for good, accept the loss ` +
    'with recoverCluster.'
  )
}

/** Why a member lacks what it had acknowledged; follows a colon. */
export const OLD_DISK: string = 'its disk was put back to an earlier state or loses writes'

/** "entry 4", or "entries 4 to 9". */
export function entriesText({ firstIndex, lastIndex }: Pick<LostEntries, 'firstIndex' | 'lastIndex'>): string {
  return firstIndex === lastIndex ? `entry ${firstIndex}` : `entries ${firstIndex} to ${lastIndex}`
}

/** The sentence about a member that is not repaired yet. */
export function forgottenText(member: NodeId, lost: Pick<LostEntries, 'firstIndex' | 'lastIndex'>): string {
  return `'${member}' has forgotten ${entriesText(lost)}, which it had acknowledged: ${OLD_DISK}.`
}
