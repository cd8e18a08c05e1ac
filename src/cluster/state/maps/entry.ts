// A key of a replicated map with its value. Entries are immutable, so snapshots and watchers can hold on to them. The
// replicated form is the bytes; the value is decoded from them on demand.
import { portableCrc32 } from '../../../codec/portable-crc32.js'
import { finishHash, HASH_SEED, withNumber, withText } from '../fingerprint.js'
import { Queue } from '../../../base/queue.js'
import { bytesOfKept, decodedBytesOf, copyOfKept, type KeptBytes, keptBytes, storedValue } from '../stored-value.js'
import type { Incarnation } from '../part.js'

/** Identifies the map that an entry belongs to. */
export interface MapName {
  readonly name: string
  /** Unique among the current maps. A map takes the next number, or that of the empty map which it replaces. */
  readonly number: number
}

/**
 * Who owns a map entry: the application (`own`), a cache, or a session store. A `newSession` hasn't been used since the
 * request that created it. A `legacy` entry was written for a session store or cache before state version 4 added
 * eviction, and counts toward no budget. A `keyv` entry belongs to a Keyv store that never evicts, from state version 7.
 * Snapshots store a kind as its position in this list, so the order must not change.
 */
export const ENTRY_KINDS = ['own', 'cache', 'newSession', 'session', 'legacy', 'keyv'] as const
export type EntryKind = (typeof ENTRY_KINDS)[number]

/** Measured memory of a map entry with an expiry, including its index items but not its key and value, in bytes. */
const ENTRY_BYTES = 320
/** Measured extra memory of a value that is stored in its own Uint8Array instead of a string, in bytes. */
const ARRAY_BYTES = 200
const LONGEST_TEXT_BYTES = 256
/** A value is bulky if its decoded form exceeds its encoded size by more than this. */
const DECODED_SLACK_BYTES = 512
/** Maximum memory of the cached bulky values of a process. The newest is cached whatever its size. */
const BULKY_CACHE_BYTES: number = 8 * 1024 * 1024

/** Returns the estimated memory of a session or cache entry. A character of a key takes up to two bytes. */
export function storeBytesOf(key: string, valueBytes: number): number {
  return ENTRY_BYTES + 2 * key.length + valueBytes + (valueBytes > LONGEST_TEXT_BYTES ? ARRAY_BYTES : 0)
}

/**
 * Returns the estimated memory of an application's map entry, including the decoded copy of its value that is cached.
 */
export function ownBytesOf(key: string, valueBytes: number): number {
  return storeBytesOf(key, valueBytes) + valueBytes
}

/** The replicated fields of an entry, other than its value. */
export interface EntryFields {
  readonly key: string
  /** The map's version when the key was set. */
  readonly version: number
  /** When the key expires on the replicated clock, in ms since the epoch; 0 for never. */
  readonly endsAt: number
  /**
   * For an ephemeral key, the incarnation number of the process that set it; the key is deleted when that process ends.
   * 0 for other keys.
   */
  readonly owner: Incarnation
  /**
   * Who owns the entry. Undefined if it was written before state version 4, in which case it counts as the
   * application's.
   */
  readonly kind?: EntryKind | undefined
}

/** Marks a value that isn't cached: it hasn't been read yet, or it is mutable and so is decoded again on each read. */
const UNREAD = Symbol('unread')

/**
 * A cached value that takes far more memory than `ownBytesOf` estimates. A WeakRef wouldn't do: it keeps its target until
 * the event loop's turn ends, so one loop over a map would hold all of its values.
 */
class BulkyValue {
  static readonly #cached = new Queue<BulkyValue>()
  static #cachedBytes = 0
  /** `UNREAD` once it has been evicted. */
  value: unknown
  readonly #bytes: number

  constructor(value: unknown, bytes: number) {
    this.value = value
    this.#bytes = bytes
    BulkyValue.#cachedBytes += bytes
    while (BulkyValue.#cachedBytes > BULKY_CACHE_BYTES) {
      const oldest = BulkyValue.#cached.shift()
      if (oldest === undefined) break
      oldest.value = UNREAD
      BulkyValue.#cachedBytes -= oldest.#bytes
    }
    BulkyValue.#cached.push(this)
  }
}

export class MapEntry implements EntryFields {
  readonly key: string
  readonly version: number
  readonly endsAt: number
  readonly owner: Incarnation
  readonly kind: EntryKind | undefined
  readonly map: MapName
  /** The entry's contribution to the state digest, as a signed 32-bit integer, which V8 stores without allocating. */
  readonly hash: number
  readonly #bytes: KeptBytes
  #value: unknown = UNREAD

  constructor(map: MapName, { key, version, endsAt, owner, kind }: EntryFields, bytes: Uint8Array) {
    this.map = map
    this.key = key
    this.version = version
    this.endsAt = endsAt
    this.owner = owner
    this.kind = kind
    const named = withNumber(withText(withText(HASH_SEED, map.name), key), version)
    const hash = withNumber(withNumber(withNumber(named, endsAt), owner), portableCrc32(bytes))
    this.hash = finishHash(kind === undefined ? hash : withText(hash, kind))
    this.#bytes = keptBytes(bytes)
  }

  /** The entry's name, unique across all maps. */
  get name(): string {
    return `${this.map.number}/${this.key}`
  }

  /** Combined size of the key and the value. */
  get size(): number {
    return this.key.length + this.#bytes.length
  }

  get valueBytes(): number {
    return this.#bytes.length
  }

  /** A copy of the encoded value. */
  get bytes(): Uint8Array {
    return copyOfKept(this.#bytes)
  }

  /** The decoded value: either frozen and shared, or a fresh copy. */
  get value(): unknown {
    const value = this.#value instanceof BulkyValue ? this.#value.value : this.#value
    return value === UNREAD ? this.#read() : value
  }

  /** Whether the entry keeps its decoded value, so that holding that value takes no more memory. */
  get keepsValue(): boolean {
    return this.#value !== UNREAD && !(this.#value instanceof BulkyValue)
  }

  #read(): unknown {
    const { value, isFrozen } = storedValue(bytesOfKept(this.#bytes))
    // Don't cache the decoded value of a session or cache entry, because their budgets don't account for that memory.
    if (!isFrozen || (this.kind ?? 'own') !== 'own') return value
    const bytes = decodedBytesOf(value)
    this.#value = bytes > this.valueBytes + DECODED_SLACK_BYTES ? new BulkyValue(value, bytes) : value
    return value
  }
}
