// Throttles snapshot writing while the node is busy. The log shares the disk and CPU with the snapshot, so commits
// would otherwise wait for it. The snapshot therefore alternates short bursts of work with longer pauses, but never
// pauses so much that the log outgrows it.
import type { LogIndex } from '../../core/types.js'
import { ENTRY_COST_BYTES } from '../options/snapshot-policy.js'

/** Minimum work between two pauses, in ms. This is the resolution of timers. */
const WORK_MS = 1
/** Ratio of a pause to the work before it. */
const REST_TIMES = 2
/** Maximum pause, in ms, so that a temporary disk stall doesn't cause an equally long pause. */
const MAX_REST_MS = 20
/** The node counts as busy for this long after applying an entry, in ms. */
const BUSY_MS = 100
/** The snapshot grows at least this many times as fast as the log. */
const LEAD = 2

/** The node's apply progress. */
interface Applied {
  readonly appliedIndex: LogIndex
  /** Total payload of the entries applied since startup, in bytes. */
  readonly appliedBytes: number
}

export class SnapshotPace {
  readonly #applied: Applied
  readonly #logAtBegin: number
  #index: LogIndex
  #busyUntil = Number.NEGATIVE_INFINITY
  #workBeganAt: number

  constructor(applied: Applied, now: number) {
    this.#applied = applied
    this.#logAtBegin = logBytes(applied)
    this.#index = applied.appliedIndex
    this.#workBeganAt = now
  }

  /** Returns how long to pause, in ms; 0 for no pause. Called after each chunk with the total bytes written. */
  restMs(now: number, writtenBytes: number): number {
    const workedMs = now - this.#workBeganAt
    if (workedMs < WORK_MS) return 0
    const { appliedIndex } = this.#applied
    if (appliedIndex !== this.#index) this.#busyUntil = now + BUSY_MS
    this.#index = appliedIndex
    this.#workBeganAt = now
    const isOutgrown = writtenBytes < LEAD * (logBytes(this.#applied) - this.#logAtBegin)
    return now >= this.#busyUntil || isOutgrown ? 0 : Math.min(REST_TIMES * workedMs, MAX_REST_MS)
  }

  /** Records the end of a pause. */
  rested(now: number): void {
    this.#workBeganAt = now
  }
}

/** Estimates the cumulative size of the log. Only differences between two values are meaningful. */
function logBytes({ appliedIndex, appliedBytes }: Applied): number {
  return appliedBytes + appliedIndex * ENTRY_COST_BYTES
}
