// Gives each member its own snapshot thresholds, so that the members don't all slow down or block at the same time. A
// threshold is only ever lowered, and to no less than half. The members don't communicate about it: each derives its
// share from its position among the voters.
import { nextRandom } from '../../core/prng.js'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { ResolvedSnapshotPolicy } from '../options/snapshot-policy.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Lower thresholds are used exactly. Such snapshots follow each other too closely to be kept apart. */
const MIN_STAGGERED = { entries: 100, bytes: 64 * 1024 }
/** The range of the followers' shares before their first snapshot. The leader's share is 1. */
const FIRST_SHARES = { least: 0.5, most: 0.95 }
/** Later shares of the thresholds other than `everyEntries` are drawn between this and 1. */
const LEAST_RANDOM_SHARE = 0.75

/** One node's thresholds for its next snapshot. */
export interface StaggeredPolicy {
  readonly policy: ResolvedSnapshotPolicy
  /** The factor, at most 1, for the waits that the default thresholds add. */
  readonly share: number
}

/** What a `StaggeredPolicy` was derived from. */
interface Basis extends Pick<CoreView, 'leaderId' | 'quorum'> {
  readonly given: ResolvedSnapshotPolicy
  readonly snapshotIndex: LogIndex
}

export class SnapshotStagger {
  readonly #runtime: NodeRuntime
  readonly #seed: number
  #cached: (Basis & StaggeredPolicy) | null = null

  constructor(runtime: NodeRuntime, seed: number) {
    this.#runtime = runtime
    this.#seed = seed
  }

  /**
   * Returns the thresholds for the snapshot after the one at `snapshotIndex`. Called after each entry. The index counts
   * each command of a batch.
   */
  after(snapshotIndex: LogIndex): StaggeredPolicy {
    const { leaderId, quorum } = this.#runtime.state
    const given = this.#runtime.settings.snapshot
    const cached = this.#cached
    const isSame = cached?.snapshotIndex === snapshotIndex && cached.given === given
    if (isSame && cached.leaderId === leaderId && cached.quorum === quorum) return cached
    const basis = { given, snapshotIndex, leaderId, quorum }
    this.#cached = { ...basis, ...this.#stagger(basis) }
    return this.#cached
  }

  #stagger({ given, snapshotIndex, leaderId, quorum }: Basis): StaggeredPolicy {
    const { options } = this.#runtime
    const voters = quorum.incoming.toSorted()
    const isAlone = voters.every((voter) => voter === options.id)
    if (isAlone || !isStaggered(given)) return { policy: given, share: 1 }
    const random = nextRandom({ prng: (this.#seed + snapshotIndex) >>> 0 })
    const rank = voters.indexOf(options.id)
    const isFirst = snapshotIndex === 0 && rank >= 0
    const share = isFirst ? firstShare(options.id, { voters, leaderId, given }) : 1 - (1 - LEAST_RANDOM_SHARE) * random
    const everyEntries =
      isFirst || rank < 0
        ? Math.ceil(share * given.everyEntries)
        : entriesToPhase(snapshotIndex, { period: given.everyEntries, phase: rank / voters.length })
    return { policy: { ...given, everyEntries, everyBytes: Math.ceil(share * given.everyBytes) }, share }
  }
}

/** Whether the thresholds of `policy` are high enough to be staggered. */
export function isStaggered({ everyEntries, everyBytes }: ResolvedSnapshotPolicy): boolean {
  return everyEntries >= MIN_STAGGERED.entries && everyBytes >= MIN_STAGGERED.bytes
}

/**
 * Spreads the first snapshots widely, because nothing is known yet about how long they take. The leader goes last, so
 * that it has seen by then whether a snapshot blocks its followers.
 */
function firstShare(
  id: NodeId,
  { voters, leaderId, given }: Pick<Basis, 'leaderId' | 'given'> & { readonly voters: readonly NodeId[] },
): number {
  if (id === leaderId) return 1
  const followers = voters.filter((voter) => voter !== leaderId)
  const { least, most } = FIRST_SHARES
  // The default thresholds let the leader wait for its turn, so the followers can use nearly the whole range.
  const { everyEntries, everyBytes } = given.isGiven
  if (everyEntries || everyBytes) return least + ((1 - least) * followers.indexOf(id)) / followers.length
  return least + ((most - least) * followers.indexOf(id)) / Math.max(1, followers.length - 1)
}

/**
 * Returns the number of entries until the next index at `phase` (a fraction) of the `period`. Fixed indexes keep voters
 * from drifting together. An index that is less than half a period away is skipped, and the next one is reached in two
 * equal steps.
 */
function entriesToPhase(
  snapshotIndex: LogIndex,
  { period, phase }: { readonly period: number; readonly phase: number },
): number {
  if (period === Number.POSITIVE_INFINITY) return period
  const distance = period - ((snapshotIndex + period - Math.floor(phase * period)) % period)
  return 2 * distance >= period ? distance : Math.ceil((distance + period) / 2)
}
