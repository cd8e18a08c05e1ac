// Recent changes to the data, entry by entry, as this node applied them. A watcher has a position in this history instead of its own queue,
// so slow watchers cost nothing. When it is full, old entries are dropped and watches can no longer start at them.
import { getHeapStatistics } from 'node:v8'
import type { LogIndex } from 'helios-raft'
import type { Change, ChangeFollower } from '../state-machine/changes.js'

/** Of all changes that are kept, at most. */
const HISTORY_BYTES = 64 * 1024 * 1024
/** The part of the heap that they may have. Data and snapshots need the rest. */
const HEAP_SHARE = 1 / 16
/** The overhead of a change in addition to its bytes. */
const CHANGE_BYTES = 200
/** Empty slots allowed at the start before the rest is shifted down. */
const EMPTY_PLACES = 4_096

/** What one entry has changed. */
export interface ChangedEntry {
  readonly index: LogIndex
  readonly changes: readonly Change[]
  readonly bytes: number
}

/** How much is kept in a process whose heap may have that size, bytes. */
export function historyBytes(heapBytes: number): number {
  return Math.min(HISTORY_BYTES, HEAP_SHARE * heapBytes)
}

export class ChangeHistory implements ChangeFollower {
  readonly #maxBytes: number
  #entries: (ChangedEntry | undefined)[] = []
  /** Place of the oldest. */
  #first = 0
  #bytes = 0
  /** Of the entry that is being applied. */
  #open: Change[] = []
  #openBytes = 0
  #goneIndex: LogIndex = 0
  #appliedIndex: LogIndex = 0
  readonly #waiting = new Set<() => void>()
  #isWaking = false

  constructor(maxBytes: number = historyBytes(getHeapStatistics().heap_size_limit)) {
    this.#maxBytes = maxBytes
  }

  /** Changes up to this index have been dropped. */
  get goneIndex(): LogIndex {
    return this.#goneIndex
  }

  /** Of the last entry that was applied, whether or not it has changed anything. */
  get appliedIndex(): LogIndex {
    return this.#appliedIndex
  }

  /** The first entry after that index that changed something; null if there is none yet. */
  behind(index: LogIndex): ChangedEntry | null {
    let [low, high] = [this.#first, this.#entries.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#entries[middle]?.index ?? 0) > index) high = middle
      else low = middle + 1
    }
    return this.#entries[low] ?? null
  }

  /** Calls back once, soon after the next entry. Returns a function that cancels the callback. */
  onNext(wake: () => void): () => void {
    this.#waiting.add(wake)
    return () => this.#waiting.delete(wake)
  }

  changed(change: Change): void {
    this.#openBytes += CHANGE_BYTES + bytesOf(change)
    // An entry that is larger than all that may be kept is not kept; it must not take the memory either.
    if (this.#openBytes > this.#maxBytes) this.#open = []
    else this.#open.push(change)
  }

  get changes(): number {
    return this.#open.length
  }

  takeBack(count: number): void {
    // Nothing is left of an entry that was too large, so it stays that.
    if (this.#openBytes > this.#maxBytes) return
    this.#open.length = count
    this.#openBytes = this.#open.reduce((sum, change) => sum + CHANGE_BYTES + bytesOf(change), 0)
  }

  applied(index: LogIndex): void {
    this.#appliedIndex = index
    if (this.#openBytes > this.#maxBytes) this.#forget(index)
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
    this.#forget(index)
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
      this.#goneIndex = oldest?.index ?? this.#goneIndex
    }
    if (this.#first < Math.max(EMPTY_PLACES, this.#entries.length / 2)) return
    this.#entries = this.#entries.slice(this.#first)
    this.#first = 0
  }

  #forget(index: LogIndex): void {
    this.#entries = []
    this.#first = 0
    this.#bytes = 0
    this.#goneIndex = index
  }

  /** Once a turn, however many entries it has applied. */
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
