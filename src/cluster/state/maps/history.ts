// A bounded log of one map's recent changes as applied on this node, from which watchers read. It isn't replicated, and
// the oldest changes are dropped first. A watcher keeps only a position in it, not its own queue, so slow readers cost
// nothing.
import type { MapEntry } from './entry.js'

export interface MapChange {
  readonly type: 'set' | 'delete' | 'expire'
  readonly key: string
  /** The new entry, or null if the key was removed. */
  readonly entry: MapEntry | null
  readonly previous: MapEntry | null
}

/** Total history budget of this node, shared equally among all maps. */
export const HISTORY_BYTES: number = 32 * 1024 * 1024
/**
 * Overhead of a change, excluding keys and values but including the entry object that only the history still
 * references.
 */
const CHANGE_BYTES = 300
/** Number of empty slots allowed at the front of the array before it is compacted. */
const MAX_EMPTY_SLOTS = 1_024

export class MapHistory {
  #changes: (MapChange | undefined)[] = []
  /** Array index of the oldest change. */
  #first = 0
  #base = 0
  #bytes = 0

  /** Version before the oldest change. A watcher that has seen this version or a later one can continue. */
  get base(): number {
    return this.#base
  }

  /**
   * Returns the change that follows `version`, or undefined if there is none yet. `version` must be at least `base`.
   */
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
    if (this.#first < Math.max(MAX_EMPTY_SLOTS, this.#changes.length / 2)) return
    this.#changes = this.#changes.slice(this.#first)
    this.#first = 0
  }

  /** Clears the history. Watchers can then continue only from `base` onward. */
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
