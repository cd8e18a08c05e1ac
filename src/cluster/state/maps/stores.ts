// Chooses which sessions and cache entries to evict, from state version 4. Sessions and caches each have their own
// budget. This index only selects the entry; `maps.ts` removes it.
import { SortedBlocks } from '../queues/sorted-blocks.js'
import { type EntryKind, type MapEntry, type MapName, storeBytesOf } from './entry.js'

export type StoreBudget = 'sessions' | 'cache'

/**
 * The fraction of a full session store that is reserved for new sessions. Without it, a store full of returning users
 * would evict each new login before the browser's next request.
 */
const NEW_SESSION_SHARE = 0.1
/**
 * Once sessions that were used after their creation fill `CROWDED_SHARE` of a session store, the oldest `AT_RISK_SHARE`
 * of them count as close to eviction.
 */
const CROWDED_SHARE = 0.8
const AT_RISK_SHARE = 0.5

/** Returns the budget of an entry of this kind, or null if the entry is never evicted. */
export function storeBudgetOf(kind: EntryKind | undefined): StoreBudget | null {
  if (kind === 'cache') return 'cache'
  return kind === 'newSession' || kind === 'session' ? 'sessions' : null
}

/** Entries of one map, least recently written first. */
class Segment {
  readonly entries = new SortedBlocks<MapEntry>((one, other) => one.version - other.version)
  bytes = 0

  /** Returns the least recently written entry other than `spared`. */
  firstBut(spared: MapEntry | undefined): MapEntry | undefined {
    const { first } = this.entries
    return first === spared ? this.entries.slice(1, 2)[0] : first
  }
}

interface Segments {
  /** The entries to evict first: cache entries, and sessions that no request has used since their creation. */
  readonly probation: Segment
  /** Sessions that a request has used since their creation, which are protected from floods of new sessions. */
  readonly protected: Segment
}

/**
 * A session or cache entry that is about to be written and needs space. `before` is the previous entry of the same key,
 * which must not be evicted.
 */
export interface Newcomer {
  readonly map: MapName
  readonly before: MapEntry | undefined
  /** How many bytes the write adds to the entries that are evicted first: cache entries and new sessions. */
  readonly probationBytes: number
}

export class StoreIndex {
  readonly #byMap = new Map<MapName, Segments>()
  bytes = 0
  keys = 0

  add(entry: MapEntry): void {
    const segments = this.#byMap.get(entry.map) ?? { probation: new Segment(), protected: new Segment() }
    this.#byMap.set(entry.map, segments)
    const segment = segmentOf(segments, entry)
    segment.entries.add(entry)
    this.#count(segment, entry, 1)
  }

  remove(entry: MapEntry): void {
    const segment = segmentOf(this.#byMap.get(entry.map) as Segments, entry)
    segment.entries.delete(entry)
    this.#count(segment, entry, -1)
    if (this.keysIn(entry.map) === 0) this.#byMap.delete(entry.map)
  }

  keysIn(map: MapName): number {
    const segments = this.#byMap.get(map)
    return segments === undefined ? 0 : segments.probation.entries.size + segments.protected.entries.size
  }

  /** Returns the entry to evict when one map has too many keys. */
  victimForKey({ map, before, probationBytes }: Newcomer, maxKeys: number): MapEntry | undefined {
    const segments = this.#byMap.get(map)
    if (segments === undefined) return undefined
    const probationKeys = segments.probation.entries.size + Math.sign(probationBytes)
    return victimIn(segments, probationKeys > maxKeys * NEW_SESSION_SHARE, before)
  }

  /**
   * Returns the entry to evict when the byte budget is exceeded. It comes from the map with the most evictable bytes,
   * so that a flood on one store doesn't evict from the others.
   */
  victimForBytes(maxBytes: number, { before, probationBytes }: Newcomer): MapEntry | undefined {
    const order = this.#isProbationFull(maxBytes, probationBytes) ? PROBATION_FIRST : PROTECTED_FIRST
    return this.#fromLargest(order[0], before) ?? this.#fromLargest(order[1], before)
  }

  /**
   * Returns an entry to evict while the store is over a lowered budget. Sessions that were used after their creation
   * are never chosen, because a member with little memory lowers the budget just by joining.
   */
  surplus(maxBytes: number): MapEntry | undefined {
    const hasSurplus = this.bytes > maxBytes && this.#isProbationFull(maxBytes, 0)
    return hasSurplus ? this.#fromLargest('probation', undefined) : undefined
  }

  /**
   * Returns whether new logins could soon evict this session, which has been used since its creation. The result is
   * only a local hint, and affects no replicated state.
   */
  isAtRisk(entry: MapEntry, maxBytes: number, maxKeys: number): boolean {
    const used = this.#byMap.get(entry.map)?.protected.entries
    if (entry.kind !== 'session' || used === undefined) return false
    let bytes = 0
    for (const segments of this.#byMap.values()) bytes += segments.protected.bytes
    if (bytes < maxBytes * CROWDED_SHARE && used.size < maxKeys * CROWDED_SHARE) return false
    return used.countOf(({ version }) => version < entry.version) < Math.floor(used.size * AT_RISK_SHARE)
  }

  #isProbationFull(maxBytes: number, moreBytes: number): boolean {
    let bytes = moreBytes
    for (const { probation } of this.#byMap.values()) bytes += probation.bytes
    return bytes > maxBytes * NEW_SESSION_SHARE
  }

  #fromLargest(name: keyof Segments, spared: MapEntry | undefined): MapEntry | undefined {
    let victim: MapEntry | undefined
    let most = 0
    for (const [map, { [name]: segment }] of this.#byMap) {
      // Break ties by the map's number, because the iteration order of the maps may differ on a node that restored a
      // snapshot.
      const isLarger = segment.bytes > most || (segment.bytes === most && map.number < (victim?.map.number ?? 0))
      const first = isLarger ? segment.firstBut(spared) : undefined
      if (first !== undefined) {
        victim = first
        most = segment.bytes
      }
    }
    return victim
  }

  #count(segment: Segment, entry: MapEntry, sign: 1 | -1): void {
    const bytes = sign * storeBytesOf(entry.key, entry.valueBytes)
    segment.bytes += bytes
    this.bytes += bytes
    this.keys += sign
  }
}

const PROBATION_FIRST = ['probation', 'protected'] as const
const PROTECTED_FIRST = ['protected', 'probation'] as const

function segmentOf(segments: Segments, { kind }: MapEntry): Segment {
  return kind === 'session' ? segments.protected : segments.probation
}

function victimIn(segments: Segments, isProbationFull: boolean, spared: MapEntry | undefined): MapEntry | undefined {
  const [first, second] = isProbationFull ? PROBATION_FIRST : PROTECTED_FIRST
  return segments[first].firstBut(spared) ?? segments[second].firstBut(spared)
}
