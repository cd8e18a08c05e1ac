// A database's keys and entries, partitioned into many small maps, because one large map would block the node while it
// is resized. A key's position depends only on its hash, so SCAN can resume from any position on any node. Snapshots
// share the maps copy-on-write.
import type { ByteString } from './byte-string.js'
import type { KvEntry, ChecksummedEntry } from './stored-value.js'

/** Number of leading hash bits that select a key's map. */
const PART_BITS = 12
export const PARTS: number = 2 ** PART_BITS
/** Maximum number of a key's characters that are hashed. Longer keys are sampled. */
const HASHED = 512

export type KeyPart = ReadonlyMap<ByteString, KvEntry>

/** Hashes a key to an unsigned 32-bit integer that is the same on every machine. */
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
  /** Allocated on the first write, because most databases never hold a key. */
  #parts: (Map<ByteString, ChecksummedEntry> | undefined)[] = []
  /** For each map, whether it is shared with a snapshot. */
  #isShared = new Uint8Array(0)

  get(key: ByteString): ChecksummedEntry | undefined {
    return this.#parts[partOf(key)]?.get(key)
  }

  set(key: ByteString, entry: ChecksummedEntry): void {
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

  /** Returns a point-in-time view of all maps. The returned maps are never modified again. */
  capture(): readonly KeyPart[] {
    this.#isShared.fill(1)
    return this.#parts.filter((part) => part !== undefined)
  }

  /** Returns the map at the given index, which is below `PARTS`. */
  part(at: number): KeyPart | undefined {
    return this.#parts[at]
  }

  #own(at: number): Map<ByteString, ChecksummedEntry> | undefined {
    const part = this.#parts[at]
    if (part === undefined || this.#isShared[at] === 0) return part
    const copy = new Map(part)
    this.#parts[at] = copy
    this.#isShared[at] = 0
    return copy
  }
}

/** Returns the index of the map that holds keys with the given hash. */
export function partOfHash(hash: number): number {
  return hash >>> (32 - PART_BITS)
}

function partOf(key: ByteString): number {
  return partOfHash(hashOf(key))
}
