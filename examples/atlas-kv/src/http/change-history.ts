// A bounded history of the data changes that this node has applied, by log entry. Each watcher keeps a cursor into it
// instead of its own queue, so slow watchers cost no memory. When the history is full, the oldest entries are evicted
// and watches can no longer start from them.
import type { LogIndex } from 'helios-raft'
import { oldGenerationBytes } from '../node/heap-size.js'
import type { Change, ChangeListener } from '../state-machine/changes.js'

/** Maximum total size of the history. */
const HISTORY_BYTES = 64 * 1024 * 1024
/** Maximum share of the heap for the history. The data and snapshots need the rest. */
const HEAP_SHARE = 1 / 16
/** Estimated memory overhead per change, in addition to its key and value. */
const CHANGE_BYTES = 200
/** Number of evicted slots allowed at the front of the array before it is compacted. */
const MAX_EMPTY_SLOTS = 4_096

/** The changes made by one log entry. */
export interface ChangedEntry {
  readonly index: LogIndex
  readonly changes: readonly Change[]
  readonly bytes: number
}

/** Returns the history's size limit for the given heap limit, in bytes. */
export function historyBytes(heapBytes: number): number {
  return Math.min(HISTORY_BYTES, HEAP_SHARE * heapBytes)
}

export class ChangeHistory implements ChangeListener {
  readonly #maxBytes: number
  #entries: (ChangedEntry | undefined)[] = []
  /** Array position of the oldest retained entry. */
  #first = 0
  #bytes = 0
  /** Changes of the entry that is being applied. */
  #open: Change[] = []
  #openBytes = 0
  #evictedIndex: LogIndex = 0
  #appliedIndex: LogIndex = 0
  readonly #waiting = new Set<() => void>()
  #isWaking = false

  constructor(maxBytes: number = historyBytes(oldGenerationBytes())) {
    this.#maxBytes = maxBytes
  }

  /** Changes up to this index have been dropped. */
  get evictedIndex(): LogIndex {
    return this.#evictedIndex
  }

  /** Index of the last applied entry, whether or not it changed anything. */
  get appliedIndex(): LogIndex {
    return this.#appliedIndex
  }

  /** Returns the first entry with changes after `index`, or null if there is none yet. */
  behind(index: LogIndex): ChangedEntry | null {
    let low = this.#first
    let high = this.#entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#entries[middle]?.index ?? 0) > index) high = middle
      else low = middle + 1
    }
    return this.#entries[low] ?? null
  }

  /**
   * Registers a one-shot callback that runs shortly after the next entry is applied. Returns a function that cancels
   * it.
   */
  onNext(wake: () => void): () => void {
    this.#waiting.add(wake)
    return () => this.#waiting.delete(wake)
  }

  changed(change: Change): void {
    this.#openBytes += CHANGE_BYTES + bytesOf(change)
    // An entry larger than the whole history will be dropped, so stop buffering its changes now.
    if (this.#openBytes > this.#maxBytes) this.#open = []
    else this.#open.push(change)
  }

  get changes(): number {
    return this.#open.length
  }

  takeBack(count: number): void {
    // An oversized entry's changes are already discarded, so it stays oversized after a rollback.
    if (this.#openBytes > this.#maxBytes) return
    this.#open.length = count
    this.#openBytes = this.#open.reduce((sum, change) => sum + CHANGE_BYTES + bytesOf(change), 0)
  }

  applied(index: LogIndex): void {
    this.#appliedIndex = index
    if (this.#openBytes > this.#maxBytes) this.#evictAll(index)
    else if (this.#open.length > 0) this.#add({ index, changes: this.#open, bytes: this.#openBytes })
    if (this.#openBytes > 0) {
      this.#open = []
      this.#openBytes = 0
    }
    this.#wake()
  }

  replaced(index: LogIndex): void {
    this.#open = []
    this.#openBytes = 0
    this.#appliedIndex = index
    this.#evictAll(index)
    this.#wake()
  }

  #add(entry: ChangedEntry): void {
    this.#entries.push(entry)
    this.#bytes += entry.bytes
    while (this.#bytes > this.#maxBytes) {
      const oldest = this.#entries[this.#first]
      this.#entries[this.#first] = undefined
      this.#first += 1
      this.#bytes -= oldest?.bytes ?? 0
      this.#evictedIndex = oldest?.index ?? this.#evictedIndex
    }
    if (this.#first < Math.max(MAX_EMPTY_SLOTS, this.#entries.length / 2)) return
    this.#entries = this.#entries.slice(this.#first)
    this.#first = 0
  }

  #evictAll(index: LogIndex): void {
    this.#entries = []
    this.#first = 0
    this.#bytes = 0
    this.#evictedIndex = index
  }

  /** Wakes the waiters at most once per event loop turn, however many entries were applied. */
  #wake(): void {
    if (this.#isWaking || this.#waiting.size === 0) return
    this.#isWaking = true
    setImmediate(() => {
      this.#isWaking = false
      const waiting = [...this.#waiting]
      this.#waiting.clear()
      for (const wake of waiting) wake()
    })
  }
}

function bytesOf(change: Change): number {
  switch (change.type) {
    case 'put':
      return change.key.length + change.entry.value.length
    case 'delete':
      return change.key.length
    case 'expire':
      return change.branch.totals.bytes
    case 'flush':
      return 0
  }
}
