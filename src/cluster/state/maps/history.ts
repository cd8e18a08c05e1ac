// The latest changes of one map, as this node applied them: what a watcher can go back to. Not part of the replicated
// state, and bounded: the oldest are dropped first. A watcher has a position in it and no queue of its own, so slow
// readers cost nothing.
import type { MapEntry } from './entry.js'

export interface MapChange {
  readonly type: 'set' | 'delete' | 'expire'
  readonly key: string
  /** What was set; null when the key is gone. */
  readonly entry: MapEntry | null
  readonly previous: MapEntry | null
}

/** What this node remembers of the changes of all maps. Each gets an equal share. */
export const HISTORY_BYTES: number = 32 * 1024 * 1024
/** What a change costs besides keys and values, including the entry that it alone still holds. */
const CHANGE_BYTES = 300
/** Empty slots allowed at the front before the rest is moved up. */
const EMPTY_PLACES = 1_024

export class MapHistory {
  #changes: (MapChange | undefined)[] = []
  /** Position of the oldest. */
  #first = 0
  #base = 0
  #bytes = 0

  /** Version before the oldest change. A watcher that has seen this version or a later one can continue. */
  get base(): number {
    return this.#base
  }

  /** The change after that version, which is `base` or a later one; undefined if there is none yet. */
  after(version: number): MapChange | undefined {
    return this.#changes[this.#first + version - this.#base]
  }

  add(change: MapChange, maxBytes: number): void {
    this.#changes.push(change)
    this.#bytes += bytesOf(change)
    this.trim(maxBytes)
  }

  trim(maxBytes: number): void {
    while (this.#bytes > maxBytes) {
      const oldest = this.#changes[this.#first]
      if (oldest === undefined) break
      this.#changes[this.#first] = undefined
      this.#first += 1
      this.#base += 1
      this.#bytes -= bytesOf(oldest)
    }
    if (this.#first < Math.max(EMPTY_PLACES, this.#changes.length / 2)) return
    this.#changes = this.#changes.slice(this.#first)
    this.#first = 0
  }

  /** Forgets everything: no watcher can continue from before `base`. */
  restart(base: number): void {
    this.#changes = []
    this.#first = 0
    this.#base = base
    this.#bytes = 0
  }
}

function bytesOf({ key, entry, previous }: MapChange): number {
  return CHANGE_BYTES + key.length + (entry?.size ?? 0) + (previous?.size ?? 0)
}
