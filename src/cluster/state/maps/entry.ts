// A key of a replicated map with its value. Entries are immutable, so snapshots and watchers can hold on to them. The
// replicated form is the bytes; the value is decoded from them on demand.
import { portableCrc32 } from '../../../codec/portable-crc32.js'
import { finishHash, HASH_SEED, withNumber, withText } from '../fingerprint.js'
import { bytesOfKept, copyOfKept, type KeptBytes, keptBytes, storedValue } from '../stored-value.js'
import type { Incarnation } from '../part.js'

/** Identifies the map that an entry belongs to. */
export interface MapName {
  readonly name: string
  /** The map's sequence number. Maps are numbered in the order in which they were created. */
  readonly number: number
}

/**
 * Whose an entry is: the application's, a cache's, or a session store's. A `newSession` hasn't been used again since
 * the request that created it. A `legacy` entry was stored for a store by a release that never evicted, so it belongs
 * to no budget. Snapshots store the index, so the order must not change.
 */
export const ENTRY_KINDS = ['own', 'cache', 'newSession', 'session', 'legacy'] as const
export type EntryKind = (typeof ENTRY_KINDS)[number]

/** Memory of an entry with an expiry and its items in the indexes, excluding its key and value. Measured. */
const ENTRY_BYTES = 320
/** Further memory of a value that is kept as an array of its own, outside the heap. Measured. */
const ARRAY_BYTES = 200
const LONGEST_TEXT_BYTES = 256
/** The objects and fields of a decoded value may take this much more than its encoding, before it is held weakly. */
const DECODED_SLACK_BYTES = 512

/** Returns the estimated memory of a session or cache entry. A character of a key takes up to two bytes. */
export function storeBytesOf(key: string, valueBytes: number): number {
  return ENTRY_BYTES + 2 * key.length + valueBytes + (valueBytes > LONGEST_TEXT_BYTES ? ARRAY_BYTES : 0)
}

/** Returns the estimated memory of one of the application's entries, which also keeps its decoded value. */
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
  /** Undefined if the entry was written before version 4. It then counts as the application's own. */
  readonly kind?: EntryKind | undefined
}

/** Marks a value that isn't cached: it hasn't been read yet, or it is mutable and so is decoded again on each read. */
const UNREAD = Symbol('unread')

export class MapEntry implements EntryFields {
  readonly key: string
  readonly version: number
  readonly endsAt: number
  readonly owner: Incarnation
  readonly kind: EntryKind | undefined
  readonly map: MapName
  /** The entry's part of the digest. A signed 32-bit integer, which V8 stores without allocating. */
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
    const value = this.#value
    if (value === UNREAD) return this.#read()
    return value instanceof WeakRef ? (value.deref() ?? this.#read()) : value
  }

  #read(): unknown {
    const { value, isFrozen } = storedValue(bytesOfKept(this.#bytes))
    // The budgets of sessions and caches don't cover decoded values.
    if (!isFrozen || (this.kind ?? 'own') !== 'own') return value
    // Many tiny objects take far more than `ownBytesOf` allows for, so the garbage collector may take those back.
    const isBulky = structureBytesOf(value) > this.valueBytes + DECODED_SLACK_BYTES
    this.#value = isBulky ? new WeakRef(value as object) : value
    return value
  }
}

/** Returns roughly what the objects, arrays and fields of a decoded value take in V8, without its text. */
function structureBytesOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0
  let bytes = 48
  for (const part of Object.values(value)) bytes += 8 + structureBytesOf(part)
  return bytes
}
