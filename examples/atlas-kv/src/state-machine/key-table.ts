// A database's keys and entries, split over many small maps: one large map would block the node while it is copied to grow. A key's
// position depends only on its hash, so SCAN can resume after any position, on any node. A snapshot takes the maps as they are; each is
// copied before its next change.
import type { ByteString } from './byte-string.js'
import type { KvEntry, MarkedEntry } from './stored-value.js'

/** The first bits of a hash are the number of its map. */
const PART_BITS = 12
export const PARTS: number = 2 ** PART_BITS
/** Characters of a key that are hashed; of longer ones a sample. */
const HASHED = 512

export type KeyPart = ReadonlyMap<ByteString, KvEntry>

/** From 0 to 2^32 - 1, the same on every machine. */
export function hashOf(key: ByteString): number {
  const { length } = key
  const step = Math.max(1, Math.ceil(length / HASHED))
  let hash = 0x811c9dc5 ^ length
  for (let at = length - 1; at >= 0; at -= step) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

export class KeyTable {
  /** Empty until there is a key, because most databases never have one. */
  #parts: (Map<ByteString, MarkedEntry> | undefined)[] = []
  /** Whether a snapshot has the map, too. */
  #isShared = new Uint8Array(0)

  get(key: ByteString): MarkedEntry | undefined {
    return this.#parts[partOf(key)]?.get(key)
  }

  set(key: ByteString, entry: MarkedEntry): void {
    if (this.#parts.length === 0) {
      this.#parts = Array.from({ length: PARTS }, () => undefined)
      this.#isShared = new Uint8Array(PARTS)
    }
    const at = partOf(key)
    const part = this.#own(at)
    if (part !== undefined) {
      part.set(key, entry)
      return
    }
    this.#parts[at] = new Map([[key, entry]])
    this.#isShared[at] = 0
  }

  delete(key: ByteString): void {
    const at = partOf(key)
    const part = this.#own(at)
    part?.delete(key)
    if (part?.size === 0) this.#parts[at] = undefined
  }

  /** All maps as they are now. They never change again. */
  capture(): readonly KeyPart[] {
    this.#isShared.fill(1)
    return this.#parts.filter((part) => part !== undefined)
  }

  /** The map with that number, of `PARTS`. */
  part(at: number): KeyPart | undefined {
    return this.#parts[at]
  }

  #own(at: number): Map<ByteString, MarkedEntry> | undefined {
    const part = this.#parts[at]
    if (part === undefined || this.#isShared[at] === 0) return part
    const copy = new Map(part)
    this.#parts[at] = copy
    this.#isShared[at] = 0
    return copy
  }
}

/** Number of the map in which keys with that hash are. */
export function partOfHash(hash: number): number {
  return hash >>> (32 - PART_BITS)
}

function partOf(key: ByteString): number {
  return partOfHash(hashOf(key))
}
