// Derives counters from log indexes. Indexes persist across restarts, fall when a log is truncated, and jump when a
// snapshot arrives. A counter must do none of that, or its rate would show work that never happened.
import type { LogIndex } from '../core/types.js'

/** How far an index has advanced since the last reading. */
export class Growth {
  #top: LogIndex = 0

  /**
   * Moves the baseline to `index` without increasing the counter. Used for entries that existed at startup or arrived
   * in a snapshot.
   */
  skipTo(index: LogIndex): void {
    this.#top = Math.max(this.#top, index)
  }

  advance(index: LogIndex): number {
    const grown = Math.max(0, index - this.#top)
    this.#top += grown
    return grown
  }
}
