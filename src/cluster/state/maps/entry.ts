// A key of a replicated map with its value. It never changes, only gets replaced, so that a snapshot and a watcher may
// keep it. The bytes are what all nodes have in common; the value is decoded from them on demand.
import { portableCrc32 } from '../../../codec/portable-crc32.js'
import { bytesOfKept, copyOfKept, type KeptBytes, keptBytes, storedValue } from '../stored-value.js'
import type { Incarnation } from '../part.js'

/** The map that it is in. */
export interface MapName {
  readonly name: string
  /** In the order in which the maps were made. */
  readonly number: number
}

/** What all nodes know of an entry, besides its value. */
export interface EntryFields {
  readonly key: string
  /** The map's version when the key was set. */
  readonly version: number
  /** Log time, ms since 1970; 0 for never. */
  readonly endsAt: number
  /** It is deleted when this process ends; 0 for none. */
  readonly owner: Incarnation
}

/** The value hasn't been asked for, or a caller could change it: then each call makes a new one. */
const UNREAD = Symbol('unread')

export class MapEntry implements EntryFields {
  readonly key: string
  readonly version: number
  readonly endsAt: number
  readonly owner: Incarnation
  readonly map: MapName
  readonly checksum: number
  readonly #bytes: KeptBytes
  #value: unknown = UNREAD

  constructor(map: MapName, { key, version, endsAt, owner }: EntryFields, bytes: Uint8Array) {
    this.map = map
    this.key = key
    this.version = version
    this.endsAt = endsAt
    this.owner = owner
    this.checksum = portableCrc32(bytes)
    this.#bytes = keptBytes(bytes)
  }

  /** No other map has an entry of that name. */
  get name(): string {
    return `${this.map.number}/${this.key}`
  }

  /** Of the key and the value. */
  get size(): number {
    return this.key.length + this.#bytes.length
  }

  /** A copy. */
  get bytes(): Uint8Array {
    return copyOfKept(this.#bytes)
  }

  /** Frozen, or made for this call alone. */
  get value(): unknown {
    return this.#value === UNREAD ? this.#read() : this.#value
  }

  #read(): unknown {
    const { value, isFrozen } = storedValue(bytesOfKept(this.#bytes))
    if (isFrozen) this.#value = value
    return value
  }
}
