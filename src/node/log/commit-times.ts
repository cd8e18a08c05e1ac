// Since when entries have been committed, as far as this node saw it: how far behind a peer is, in time. Looks at most once a second,
// and remembers the distant past less exactly, so that it costs nothing per entry and holds little.
import type { LogIndex } from '../../core/types.js'

/** Between two samples, ms. */
const PACE_MS = 1_000
/** When there are more, every other one is forgotten: what is long ago is then known less exactly. */
const MOST_SAMPLES = 128

export class CommitTimes {
  /** Up to `index` everything was committed at `atMs`. Both rise. */
  #samples: { readonly index: LogIndex; readonly atMs: number }[] = []

  /** Up to `index` everything is committed. */
  committed(index: LogIndex, nowMs: number): void {
    const newest = this.#samples.at(-1)
    if (newest !== undefined && (index <= newest.index || nowMs - newest.atMs < PACE_MS)) return
    this.#samples.push({ index, atMs: nowMs })
    if (this.#samples.length > MOST_SAMPLES) this.#samples = this.#samples.filter((_, number) => number % 2 === 0)
  }

  /** For how long the entry has been committed at least, ms; 0 for one that isn't. */
  ageMs(index: LogIndex, nowMs: number): number {
    const sample = this.#samples.find((each) => each.index >= index)
    return sample === undefined ? 0 : Math.max(0, nowMs - sample.atMs)
  }
}
