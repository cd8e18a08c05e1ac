// Staggers the snapshots of the voters, so that a majority keeps running while one of them slows down or blocks. Log
// indexes and wall-clock time are divided into rounds. Each voter has one slot per round in which to take a snapshot,
// ordered by node id. This needs no messages. After a restart, an installed snapshot or a requested snapshot, a voter's
// next snapshot is in its usual slot again.
import { nextRandom } from '../../core/prng.js'
import type { NodeLog } from '../log/node-log.js'
import { jitterSeed } from '../options/seed.js'
import type { ResolvedSnapshotPolicy } from '../options/snapshot-policy.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { blockAllowanceMs } from './blocking-snapshots.js'

/**
 * Snapshot thresholds below these values aren't staggered, because such snapshots are too frequent to be kept apart.
 */
const MIN_STAGGERED = { entries: 100, bytes: 64 * 1024 }
/** The share of its slot in which a blocking snapshot may start. The rest is for finishing it. */
const START_SHARE = 0.2
/** How long voters keep to the wall clock after two slots of the log were too close, in ms. */
const CLOSE_SLOTS_MS = 300_000

export class SnapshotStagger {
  /** The length of the latest round of the log, in indexes. */
  roundLength: number = Number.POSITIVE_INFINITY
  readonly #runtime: NodeRuntime
  /** The last slot of any voter that the log has reached, and the log time at which it did. */
  #reached = { slot: 0, at: Number.NEGATIVE_INFINITY }
  #tooCloseUntil = Number.NEGATIVE_INFINITY

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  get areLogSlotsTooClose(): boolean {
    return this.#runtime.state.now < this.#tooCloseUntil
  }

  /** Compares the time between slots with `blockedMs`. It uses log time, so that all voters reach the same verdict. */
  timeLogSlots(
    { appliedIndex, appliedTimestamp: at }: Pick<NodeLog, 'appliedIndex' | 'appliedTimestamp'>,
    blockedMs: number,
  ): void {
    const { now, quorum } = this.#runtime.state
    const slot = Math.round(((appliedIndex + 1) * quorum.incoming.length) / this.roundLength)
    if (slot === this.#reached.slot) return
    if (slot === this.#reached.slot + 1 && at - this.#reached.at < blockedMs) this.#tooCloseUntil = now + CLOSE_SLOTS_MS
    this.#reached = { slot, at }
  }

  /** Whether this node staggers the entry and byte thresholds of `policy`. A sole voter doesn't. */
  appliesTo({ everyEntries, everyBytes }: ResolvedSnapshotPolicy): boolean {
    const { state, options } = this.#runtime
    const voters = state.quorum.incoming
    const isSoleVoter = voters.length === 1 && voters[0] === options.id
    return !isSoleVoter && everyEntries >= MIN_STAGGERED.entries && everyBytes >= MIN_STAGGERED.bytes
  }

  /**
   * Returns the position of this node's first snapshot slot after `position`. All values are in the same unit: log
   * indexes or ms.
   */
  nextSlot(position: number, roundLength: number): number {
    const offset = Math.floor(this.#phase * roundLength)
    return offset + roundLength * (Math.floor((position - offset) / roundLength) + 1)
  }

  /**
   * Whether a snapshot that may block the event loop for `blockedMs` can start now, by the wall clock.
   * @param waitedMs - how long it has been due. Two rounds end the wait, in case the clock was set or slots were missed.
   */
  isClockSlotOpen({ blockedMs, waitedMs }: Readonly<Record<'blockedMs' | 'waitedMs', number>>): boolean {
    const { state, options, settings, clock } = this.#runtime
    const { length } = state.quorum.incoming
    // A learner blocks no quorum, and with fewer than three voters each one does, whenever it starts.
    if (length < 3 || !state.quorum.incoming.includes(options.id)) return true
    const shortestMs = blockAllowanceMs(settings)
    let slotMs = shortestMs
    // With this factor, a long slot starts when one of the voter's short ones does, so voters may differ in `blockedMs`.
    while (blockedMs > slotMs - START_SHARE * shortestMs) slotMs *= length + 1
    const sinceStartMs = (clock.wallTime() + (length - this.#rank) * slotMs) % (length * slotMs)
    // A voter that reached its slot of the log just before this one may not have waited.
    return (sinceStartMs < START_SHARE * shortestMs && waitedMs >= blockedMs) || waitedMs >= 2 * length * slotMs
  }

  /** The position of this node's slot in a round, from 0 to 1. */
  get #phase(): number {
    const { id, seed } = this.#runtime.options
    const voters = this.#runtime.state.quorum.incoming
    // A learner or a sole voter needn't avoid other voters' snapshots, so any slot will do.
    if (voters.length < 2 || !voters.includes(id)) return nextRandom({ prng: jitterSeed(id, seed) })
    // Adding 0.5 keeps two voters' slots apart even if one voter's rounds are twice as long as the other's.
    return (this.#rank + 0.5) / voters.length
  }

  get #rank(): number {
    const { state, options } = this.#runtime
    return state.quorum.incoming.filter((voter) => voter < options.id).length
  }
}

/**
 * Returns the length of a round of snapshot slots, in log indexes. `indexCount` is the number of indexes after the
 * latest snapshot at which half of a snapshot threshold was reached.
 *
 * The length is `everyEntries / 2` times a power of two, so that voters with a slightly different `indexCount` choose
 * the same length. It is at most `indexCount`, so that every voter has a slot before the threshold is fully reached. It
 * may be fractional, so that a voter that doubles its length gets exactly the next such value.
 */
export function roundLengthOf({ everyEntries }: ResolvedSnapshotPolicy, indexCount: number): number {
  const unit = Number.isFinite(everyEntries) ? everyEntries / 2 : 1
  return unit * 2 ** Math.floor(Math.log2(indexCount / unit))
}
