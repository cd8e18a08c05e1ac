// Buffers the writes between two commits. A view pins the buffer instead of copying it: a write after the pin keeps
// the value that it replaces, so that the view can still get the old value.
import { contains, lowerBound, type Range } from '../keys.js'
import { WRITE_OVERHEAD_BYTES } from '../limits.js'
import type { Sealed } from './records.js'

/**
 * New keys are merged into the sorted key list only once there are more than this many, so that alternating writes and
 * range reads stay cheap.
 */
const MAX_UNSORTED = 64

interface Version {
  readonly epoch: number
  /** The value with its checksum; null if the key was deleted. */
  readonly sealed: Sealed | null
  readonly older: Version | undefined
}

export class WriteBuffer {
  /** An upper bound on the write buffer's memory use, in bytes. */
  sizeBytes = 0
  readonly #versions = new Map<string, Version>()
  #sorted: readonly string[] = []
  #unsorted: string[] = []
  #epoch = 0

  set(key: string, sealed: Sealed | null): void {
    const replaced = this.#versions.get(key)
    if (replaced === undefined) this.#unsorted.push(key)
    const older = replaced?.epoch === this.#epoch ? replaced.older : replaced
    this.#versions.set(key, { epoch: this.#epoch, sealed, older })
    this.sizeBytes += WRITE_OVERHEAD_BYTES + key.length + (sealed?.length ?? 0)
  }

  /** Returns a key's value as of `epoch`: null if it was deleted, and undefined if this buffer had no write of it. */
  get(key: string, epoch: number = this.#epoch): Sealed | null | undefined {
    let version = this.#versions.get(key)
    while (version !== undefined && version.epoch > epoch) version = version.older
    return version?.sealed
  }

  /**
   * Preserves the buffer's current content, and returns the version number (epoch) to pass to `get` to read that
   * content.
   */
  pin(): number {
    return this.#epoch++
  }

  keys(): string[] {
    return [...this.#versions.keys()]
  }

  forEach(visit: (key: string, sealed: Sealed | null) => void): void {
    for (const [key, { sealed }] of this.#versions) visit(key, sealed)
  }

  /**
   * Returns the first `count` buffered keys in `range`, in the range's direction, including keys written after a pin.
   */
  keysIn(range: Range, count: number): readonly string[] {
    if (this.#unsorted.length > MAX_UNSORTED) {
      this.#sorted = this.#sorted.concat(this.#unsorted).sort()
      this.#unsorted = []
    }
    const first = lowerBound(this.#sorted, range.gte)
    const end = lowerBound(this.#sorted, range.lt)
    const sorted = range.reverse
      ? this.#sorted.slice(Math.max(first, end - count), end)
      : this.#sorted.slice(first, Math.min(end, first + count))
    const keys = sorted.concat(this.#unsorted.filter((key) => contains(range, key))).sort()
    return (range.reverse ? keys.reverse() : keys).slice(0, count)
  }
}
