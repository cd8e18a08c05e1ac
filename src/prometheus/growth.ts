// Derives counters from indexes. Indexes continue across restarts, fall when a log is truncated, and leap when a
// snapshot arrives; a counter must do none of that, or its rate shows work that nobody did.
import type { LogIndex } from '../core/types.js'

/** How far an index has advanced since the last reading. */
export class Growth {
  #top: LogIndex = 0

  /** Everything up to `index` was already there, or arrived all at once. */
  skipTo(index: LogIndex): void {
    this.#top = Math.max(this.#top, index)
  }

  advance(index: LogIndex): number {
    const grown = Math.max(0, index - this.#top)
    this.#top += grown
    return grown
  }
}
