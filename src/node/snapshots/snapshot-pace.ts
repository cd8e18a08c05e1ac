// How fast a snapshot is written while the node has other work. Its log shares the disk and the processor with the snapshot, and each
// commit would wait for whatever the snapshot is doing. So the snapshot works briefly, then rests for longer, which makes it slower. It
// never rests so much that the log outgrows it.
import type { LogIndex } from '../../core/types.js'
import { ENTRY_COST_BYTES } from '../options/snapshot-policy.js'

/** It works at least this long before it rests, ms: timers are no finer. */
const WORK_MS = 1
/** A rest is this many times as long as the work before it. */
const REST_TIMES = 2
/** Longest rest, ms: a disk that hung for a while is no reason to wait as long. */
const MAX_REST_MS = 20
/** The node has other work when it applied an entry within this time, ms. */
const BUSY_MS = 100
/** The snapshot grows at least this many times as fast as the log. */
const LEAD = 2

/** What the node has applied. */
interface Applied {
  readonly appliedIndex: LogIndex
  /** Payload since the start. */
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

  /** Called after each chunk, with the size of what has been written: how long to rest now, ms; 0 for not at all. */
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

  /** A rest is over. */
  rested(now: number): void {
    this.#workBeganAt = now
  }
}

/** About how much the log has grown since the node began. */
function logBytes({ appliedIndex, appliedBytes }: Applied): number {
  return appliedBytes + appliedIndex * ENTRY_COST_BYTES
}
