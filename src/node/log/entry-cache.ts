// The newest entries, in memory: all that aren't durable yet and so exist nowhere else, and a bounded number of older ones for applying and
// for followers that keep up. Few entries are kept that nobody needs, because the garbage collector would copy and mark them over and over.
// Truncation drops entries here as it does in the store.
import type { CoreView } from '../../core/state.js'
import type { LogEntry, LogIndex } from '../../core/types.js'
import { Queue } from '../platform/queue.js'

/** Limit for the durable entries that are kept, payload and overhead, bytes. */
const ENTRY_CACHE_BYTES: number = 16 * 1024 * 1024
/** The same for entries that are applied here and held by every peer that keeps up, bytes. */
const SETTLED_BYTES = 256 * 1024
/** Approximate memory overhead of an entry, bytes. */
const ENTRY_COST_BYTES = 128

export class EntryCache {
  readonly #limitBytes: number
  readonly #settledBytes: number
  /** Contiguous. */
  #entries = new Queue<LogEntry>()
  #firstIndex: LogIndex = 1
  #sizeBytes = 0

  constructor(limitBytes: number = ENTRY_CACHE_BYTES, settledBytes: number = SETTLED_BYTES) {
    this.#limitBytes = limitBytes
    this.#settledBytes = Math.min(settledBytes, limitBytes)
  }

  /** First index that is held; `lastIndex + 1` when none is. */
  get firstIndex(): LogIndex {
    return this.#firstIndex
  }

  get lastIndex(): LogIndex {
    return this.#firstIndex + this.#entries.size - 1
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Whether there is nothing to forget: no limit is exceeded. */
  get isTrim(): boolean {
    return this.#sizeBytes <= this.#settledBytes
  }

  /** Takes entries when they are handed to the writer. They replace whatever is held from the first of them on. */
  append(entries: readonly LogEntry[]): void {
    const first = entries[0]
    if (first === undefined) return
    if (first.index < this.#firstIndex || first.index > this.lastIndex + 1) this.#clear(first.index)
    while (this.lastIndex >= first.index) this.#sizeBytes -= costOf(this.#entries.pop())
    for (const entry of entries) {
      this.#entries.push(entry)
      this.#sizeBytes += costOf(entry)
    }
  }

  get(index: LogIndex): LogEntry | undefined {
    return index < this.#firstIndex ? undefined : this.#entries.at(index - this.#firstIndex)
  }

  /** Entries from `first` to `last`, as many as fit `maxBytes` of payload, but at least one; [] when `first` isn't held. */
  slice(range: { first: LogIndex; last: LogIndex }, maxBytes: number): readonly LogEntry[] {
    const entries: LogEntry[] = []
    let bytes = 0
    for (let index = range.first; index <= range.last; index++) {
      const entry = this.get(index)
      if (entry === undefined) break
      bytes += entry.data.length
      if (entries.length > 0 && bytes > maxBytes) break
      entries.push(entry)
    }
    return entries
  }

  /** The log was replaced by a snapshot of `index`. */
  reset(index: LogIndex): void {
    this.#clear(index + 1)
  }

  /** Forgets the oldest durable entries: those beyond the limit; entries up to `settledIndex`, which nobody needs, have a lower limit. */
  trim(persistedIndex: LogIndex, settledIndex: LogIndex): void {
    this.#shrink(this.#settledBytes, Math.min(persistedIndex, settledIndex))
    this.#shrink(this.#limitBytes, persistedIndex)
  }

  #shrink(toBytes: number, lastIndex: LogIndex): void {
    while (this.#sizeBytes > toBytes && this.#firstIndex <= lastIndex && this.#entries.size > 0) {
      this.#sizeBytes -= costOf(this.#entries.shift())
      this.#firstIndex += 1
    }
  }

  #clear(nextIndex: LogIndex): void {
    this.#entries = new Queue()
    this.#firstIndex = nextIndex
    this.#sizeBytes = 0
  }
}

function costOf(entry: LogEntry | undefined): number {
  return entry === undefined ? 0 : entry.data.length + ENTRY_COST_BYTES
}

/**
 * The last entry that is applied here and, on the leader, held by each peer that gets its entries from memory; 0 while a peer catches up
 * with entries from the store. Such a peer would rarely reach the few settled entries that are kept, so the cache fills up to its limit
 * until it does. A peer that doesn't answer, or is sent a snapshot, is not waited for.
 */
export function settledIndex(state: CoreView, appliedIndex: LogIndex, firstCached: LogIndex): LogIndex {
  if (state.role !== 'leader') return appliedIndex
  let settled = appliedIndex
  for (const { matchIndex, state: mode } of state.progress.values()) {
    if (matchIndex >= settled) continue
    if (matchIndex + 1 >= firstCached) settled = matchIndex
    else if (mode === 'replicate') return 0
  }
  return settled
}

/** Maximum number of entries that `payloadFrom` looks at: a peer may lack a million, and a status is requested often. */
const LOOKS = 128

interface StoredLog {
  readonly firstIndex: LogIndex
  readonly lastIndex: LogIndex
  /** Null if its store doesn't know. */
  readonly sizeBytes: number | null
}

/** Payload of the entries from `first` on, bytes. Those that aren't in memory are assumed to have the average size of those on disk. */
export function payloadFrom(first: LogIndex, cache: Pick<EntryCache, 'firstIndex' | 'get'>, log: StoredLog): number {
  const isCached = cache.get(log.lastIndex) !== undefined
  const cached = isCached ? Math.max(first, cache.firstIndex) : log.lastIndex + 1
  const stride = Math.max(1, Math.ceil((log.lastIndex + 1 - cached) / LOOKS))
  let [looks, bytes] = [0, 0]
  for (let index = cached; index <= log.lastIndex; index += stride) {
    looks += 1
    bytes += cache.get(index)?.data.length ?? 0
  }
  const average = looks === 0 ? 0 : bytes / looks
  const stored = Math.max(0, cached - first)
  const averageStored = log.sizeBytes === null ? average : log.sizeBytes / (log.lastIndex + 1 - log.firstIndex)
  return Math.round(average * Math.max(0, log.lastIndex + 1 - cached) + (stored === 0 ? 0 : averageStored * stored))
}
