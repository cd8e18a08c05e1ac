// Staggers the snapshots of the voters, so that a majority keeps running while one of them slows down or blocks. A scale
// that all members share, the log index or the wall clock, is divided into rounds, and each voter has one slot per
// round, in the order of the ids. No messages are needed, and a voter that restarts, installs a snapshot or takes one on
// request is back in its slot with the next snapshot.
import { nextRandom } from '../../core/prng.js'
import { jitterSeed } from '../options/seed.js'
import type { ResolvedSnapshotPolicy } from '../options/snapshot-policy.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Lower thresholds are used exactly. Such snapshots follow each other too closely to be kept apart. */
const MIN_STAGGERED = { entries: 100, bytes: 64 * 1024 }

export class SnapshotStagger {
  readonly #runtime: NodeRuntime

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  /** Whether this node staggers the entry and byte thresholds of `policy`. A sole voter doesn't. */
  appliesTo({ everyEntries, everyBytes }: ResolvedSnapshotPolicy): boolean {
    const { state, options } = this.#runtime
    const voters = state.quorum.incoming
    const isSoleVoter = voters.length === 1 && voters[0] === options.id
    return !isSoleVoter && everyEntries >= MIN_STAGGERED.entries && everyBytes >= MIN_STAGGERED.bytes
  }

  /** Returns where this node's first slot after `position` is, in the unit of `position` and `roundLength`. */
  nextSlot(position: number, roundLength: number): number {
    const offset = Math.floor(this.#phase * roundLength)
    return offset + roundLength * (Math.floor((position - offset) / roundLength) + 1)
  }

  /** The position of this node's slot in a round, from 0 to 1. */
  get #phase(): number {
    const { id, seed } = this.#runtime.options
    const voters = this.#runtime.state.quorum.incoming
    // A learner or a sole voter has no majority to keep running, so any slot will do.
    if (voters.length < 2 || !voters.includes(id)) return nextRandom({ prng: jitterSeed(id, seed) })
    let rank = 0
    for (const voter of voters) if (voter < id) rank += 1
    // With the added half, two voters don't share a slot even if the rounds of one are twice as long.
    return (rank + 0.5) / voters.length
  }
}

/**
 * Returns the length of a round in log indexes, given that half a threshold was reached `indexCount` indexes after the
 * latest snapshot. The length is half of `everyEntries` times a power of two, so that voters whose counts differ a
 * little still agree. It is at most `indexCount`, so that every voter has a slot before the whole threshold. It isn't
 * rounded, so that voters still agree after one of them has doubled it.
 */
export function roundLengthOf({ everyEntries }: ResolvedSnapshotPolicy, indexCount: number): number {
  const unit = Number.isFinite(everyEntries) ? everyEntries / 2 : 1
  return unit * 2 ** Math.floor(Math.log2(indexCount / unit))
}
