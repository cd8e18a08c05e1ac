// Tracks the log latency figures that `status()` reports. None of them adds per-entry overhead.
import type { LogIndex } from '../../core/types.js'

/** Interval between the starts of two measurements, in ms. */
const MEASURE_EVERY_MS = 50
/** Maximum age of a measurement before it is ignored as stale, in ms. */
const WINDOW_MS = 10_000
const MAX_MEASUREMENTS = 64

/**
 * The time from appending an entry on the leader until a majority has it: a single number that shows write latency even if you check only
 * occasionally. Tracks one entry at a time, so that it costs nothing per entry.
 */
export class CommitLatency {
  #tracked: { readonly index: LogIndex; readonly atMs: number } | null = null
  #samples: { readonly atMs: number; readonly tookMs: number }[] = []

  /** Records that the leader has appended up to `index`. */
  appended(index: LogIndex, nowMs: number): void {
    if (this.#tracked !== null || nowMs < (this.#samples.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) + MEASURE_EVERY_MS) {
      return
    }
    this.#tracked = { index, atMs: nowMs }
  }

  /** Records that the commit index has reached `index`. */
  committed(index: LogIndex, nowMs: number): void {
    if (this.#tracked === null || index < this.#tracked.index) return
    this.#samples.push({ atMs: nowMs, tookMs: Math.max(0, nowMs - this.#tracked.atMs) })
    if (this.#samples.length > MAX_MEASUREMENTS) this.#samples.shift()
    this.#tracked = null
  }

  /** Discards all measurements. Called on non-leaders, which learn of commits only after a delay. */
  reset(): void {
    if (this.#tracked === null && this.#samples.length === 0) return
    this.#tracked = null
    this.#samples = []
  }

  /** Returns the median commit latency of the last few seconds, in ms; null if nothing was committed. */
  medianMs(nowMs: number): number | null {
    const recent: number[] = []
    for (const { atMs, tookMs } of this.#samples) if (nowMs - atMs < WINDOW_MS) recent.push(tookMs)
    return Float64Array.from(recent).sort()[Math.floor(recent.length / 2)] ?? null
  }
}

/** Minimum interval between two samples, in ms. */
const SAMPLE_EVERY_MS = 1_000
/** Maximum number of samples. Beyond it, every other sample is dropped, so older times become less precise. */
const MAX_SAMPLES = 128

/**
 * When entries were committed, as seen by this node. Used to tell how far behind a peer is, in time. Samples at most once a second, and
 * remembers the distant past less precisely, so that it costs nothing per entry and uses little memory.
 */
export class CommitTimes {
  /** The commit index at various times. Both `index` and `atMs` are increasing. */
  #samples: { readonly index: LogIndex; readonly atMs: number }[] = []

  /** Records that the commit index has reached `index`. */
  committed(index: LogIndex, nowMs: number): void {
    const newest = this.#samples.at(-1)
    if (newest !== undefined && (index <= newest.index || nowMs - newest.atMs < SAMPLE_EVERY_MS)) return
    this.#samples.push({ index, atMs: nowMs })
    if (this.#samples.length > MAX_SAMPLES) this.#samples = this.#samples.filter((_, number) => number % 2 === 0)
  }

  /** A lower bound on how long the entry has been committed, in ms; 0 if it isn't committed. */
  ageMs(index: LogIndex, nowMs: number): number {
    const sample = this.#samples.find((each) => each.index >= index)
    return sample === undefined ? 0 : Math.max(0, nowMs - sample.atMs)
  }
}
