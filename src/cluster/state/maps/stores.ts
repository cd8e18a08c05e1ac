// The sessions and cache entries in the maps, from state version 4. Each kind has a budget of its own, and makes space
// by evicting. This index chooses what to evict; `maps.ts` removes it.
import { SortedBlocks } from '../queues/sorted-blocks.js'
import { type EntryKind, type MapEntry, type MapName, storeBytesOf } from './entry.js'

export type StoreBudget = 'sessions' | 'cache'

/**
 * The share of a full session store that is left to sessions that haven't been used again. Without it, a store full of
 * returning users would evict each login before the browser's next request.
 */
const NEW_SESSION_SHARE = 0.1
/** Once used sessions take the first share of a store, the second share of them, the oldest, is close to eviction. */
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

  /** Returns the first entry other than `spared`. */
  firstBut(spared: MapEntry | undefined): MapEntry | undefined {
    const { first } = this.entries
    return first === spared ? this.entries.slice(1, 2)[0] : first
  }
}

interface Segments {
  /** Cache entries, or sessions that were never used again. */
  readonly probation: Segment
  /** Sessions that were used again. */
  readonly protected: Segment
}

/** The entry that space is needed for. It replaces `before`, which is therefore not worth evicting. */
export interface Newcomer {
  readonly map: MapName
  readonly before: MapEntry | undefined
  /** Its size if it is a new session, and otherwise 0. */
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
   * Returns the entry to evict when the budget is exceeded. It comes from the map with the most bytes on probation, so
   * that a flood on one store spares the others.
   */
  victimForBytes(maxBytes: number, { before, probationBytes }: Newcomer): MapEntry | undefined {
    const order = this.#isProbationFull(maxBytes, probationBytes) ? PROBATION_FIRST : PROTECTED_FIRST
    return this.#fromLargest(order[0], before) ?? this.#fromLargest(order[1], before)
  }

  /**
   * Returns an entry to evict although no write needs its space. It is never a session that was used again, because a
   * member with little memory lowers the limit just by joining.
   */
  surplus(maxBytes: number): MapEntry | undefined {
    const hasSurplus = this.bytes > maxBytes && this.#isProbationFull(maxBytes, 0)
    return hasSurplus ? this.#fromLargest('probation', undefined) : undefined
  }

  /** Returns whether this is a used session that further logins could soon evict. No replicated rule depends on it. */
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
      // Break ties by number, because insertion order may differ on a node that restored a snapshot.
      const isLarger = segment.bytes > most || (segment.bytes === most && map.number < (victim?.map.number ?? 0))
      const first = isLarger ? segment.firstBut(spared) : undefined
      if (first !== undefined) [victim, most] = [first, segment.bytes]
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
