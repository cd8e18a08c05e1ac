// The writes between two commits. A view pins the buffer instead of copying it: from then on, a write keeps the version
// that it replaces.
import { contains, type Range } from '../keys.js'
import { WRITE_OVERHEAD_BYTES } from '../limits.js'
import type { Sealed } from './records.js'

/** New keys are sorted in only when there are more than this, so that a range read after each write stays cheap. */
const MAX_UNSORTED = 64

interface Version {
  readonly epoch: number
  /** Null if the key was deleted. */
  readonly sealed: Sealed | null
  readonly older: Version | undefined
}

export class WriteBuffer {
  /** An upper bound of the buffer's memory. */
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

  /** Returns null for a deleted key, and undefined for one that wasn't written by then. */
  get(key: string, epoch: number = this.#epoch): Sealed | null | undefined {
    let version = this.#versions.get(key)
    while (version !== undefined && version.epoch > epoch) version = version.older
    return version?.sealed
  }

  /** Returns the epoch with which `get` reads the present content. */
  pin(): number {
    return this.#epoch++
  }

  forEach(visit: (key: string, sealed: Sealed | null) => void): void {
    for (const [key, { sealed }] of this.#versions) visit(key, sealed)
  }

  /** Returns the first `count` keys of `range` that were written in any epoch, in the range's direction. */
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

function lowerBound(sorted: readonly string[], key: string): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((sorted[middle] as string) < key) low = middle + 1
    else high = middle
  }
  return low
}
