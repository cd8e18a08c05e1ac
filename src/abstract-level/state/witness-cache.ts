// Remembers the witnesses of the key ranges that were read and verified, so that reading such a range again takes one
// LevelDB iterator instead of two. The values are still checked on every read, against this copy. It always describes
// the database's latest content, and is neither read nor filled while a commit is being written. This file does no I/O.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { lowerBound, type Range } from '../keys.js'
import type { Operation } from './database.js'
import { OPERATIONS_PER_TURN } from './encoded-writes.js'
import { checksumIn, sizeIn, type Witness, WITNESSES, type Witnesses } from './records.js'

/** The cache is emptied when it would exceed this size. */
export const MAX_CACHED_BYTES: number = 16 * 1024 * 1024
/** Longer pages belong to scans, which would only displace the ranges that are read often. */
export const MAX_CACHED_PAGE_ENTRIES = 1_000
/** Approximate memory of a segment, besides its keys and fields. */
const SEGMENT_OVERHEAD_BYTES = 512

export class WitnessCache {
  /** Sorted and disjoint. */
  #segments: Segment[] = []
  /** The `lt` of each segment. */
  #ends: string[] = []
  #sizeBytes = 0
  #epoch: number | null = 0
  #commitCount = 0

  /** Identifies the database's content: it changes with each commit, and is null during one. */
  get epoch(): number | null {
    return this.#epoch
  }

  /** Returns up to `count` witnesses from the start of a range; null unless all of them are known. */
  get({ gte, lt, reverse }: Range, count: number): Witnesses | null {
    if (this.#epoch === null) return null
    const witnesses: Witness[] = []
    let reached = reverse ? lt : gte
    let at = reverse ? lowerBound(this.#ends, lt) : this.#indexAfter(gte)
    for (; witnesses.length < count && (reverse ? reached > gte : reached < lt); at += reverse ? -1 : 1) {
      const segment = this.#segments[at]
      if (segment === undefined || segment.gte > reached || segment.lt < reached) return null
      const [first, end] = [segment.positionOf(gte), segment.positionOf(lt)]
      const taken = Math.min(end - first, count - witnesses.length)
      for (let step = 0; step < taken; step++) witnesses.push(segment.at(reverse ? end - 1 - step : first + step))
      reached = reverse ? segment.gte : segment.lt
    }
    return { witnesses, isAll: witnesses.length < count }
  }

  /**
   * Remembers all witnesses of a range, unless a commit has begun since they were read.
   * @param witnesses - in the range's direction, each verified against its value
   * @param epoch - the value of `epoch` when the read began
   */
  add(range: Range, witnesses: readonly Witness[], epoch: number | null): void {
    if (epoch === null || epoch !== this.#epoch || witnesses.length > MAX_CACHED_PAGE_ENTRIES) return
    const sorted = range.reverse ? witnesses.toReversed() : witnesses
    const keys = sorted.map(({ key }) => key)
    for (let [gte, at] = [range.gte, this.#indexAfter(range.gte)]; gte < range.lt; at++) {
      const next = this.#segments[at]
      if (next === undefined || next.gte > gte) {
        const lt = next !== undefined && next.gte < range.lt ? next.gte : range.lt
        const segment = new Segment({ gte, lt }, sorted.slice(lowerBound(keys, gte), lowerBound(keys, lt)))
        this.#segments.splice(at, 0, segment)
        this.#ends.splice(at, 0, lt)
        this.#sizeBytes += segment.sizeBytes
      }
      gte = this.#ends[at] as string
    }
    if (this.#sizeBytes > MAX_CACHED_BYTES) this.#keep([])
  }

  /** Runs `write`, which must store exactly these operations, and updates the cache. Calls never overlap. */
  async commit(operations: readonly Operation[], write: () => Promise<void>): Promise<void> {
    this.#epoch = null
    await write().catch((error: unknown) => {
      // A failed write may or may not have taken effect.
      this.#keep([])
      throw error
    })
    for (let first = 0; first < operations.length && this.#segments.length > 0; first += OPERATIONS_PER_TURN) {
      if (first > 0) await nextTurn()
      this.#update(operations.slice(first, first + OPERATIONS_PER_TURN))
    }
    this.#epoch = ++this.#commitCount
  }

  /** Updates overwritten keys in place, and drops the segments that gain or lose a key. */
  #update(operations: readonly Operation[]): void {
    const outdated = new Set<Segment>()
    for (const operation of operations) {
      if (!operation.key.startsWith(WITNESSES)) continue
      const key = operation.key.slice(1)
      const segment = this.#segments[this.#indexAfter(key)]
      if (segment === undefined || segment.gte > key) continue
      if (operation.type === 'del' || !segment.overwrite(key, operation.value)) outdated.add(segment)
    }
    if (outdated.size > 0) this.#keep(this.#segments.filter((segment) => !outdated.has(segment)))
  }

  /** Returns the position of the first segment that ends after `key`. */
  #indexAfter(key: string): number {
    const at = lowerBound(this.#ends, key)
    return this.#ends[at] === key ? at + 1 : at
  }

  #keep(segments: Segment[]): void {
    this.#segments = segments
    this.#ends = segments.map(({ lt }) => lt)
    this.#sizeBytes = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }
}

/** The numbers that a segment stores for each witness: where its key ends, its checksum and its size. */
const [KEY_END, CHECKSUM, SIZE, FIELD_COUNT] = [0, 1, 2, 3]

/** All witnesses of the keys from `gte` up to but excluding `lt`, packed to spare the garbage collector. */
class Segment {
  readonly gte: string
  readonly lt: string
  readonly sizeBytes: number
  readonly #keys: string
  readonly #fields: Int32Array

  constructor({ gte, lt }: Pick<Range, 'gte' | 'lt'>, sorted: readonly Witness[]) {
    this.gte = gte
    this.lt = lt
    this.#keys = sorted.map(({ key }) => key).join('')
    this.#fields = new Int32Array(FIELD_COUNT * sorted.length)
    this.sizeBytes = SEGMENT_OVERHEAD_BYTES + gte.length + lt.length + this.#keys.length + this.#fields.byteLength
    let end = 0
    for (const [at, { key, checksum, sizeBytes }] of sorted.entries()) {
      end += key.length
      this.#fields[FIELD_COUNT * at + KEY_END] = end
      this.#fields[FIELD_COUNT * at + CHECKSUM] = checksum
      this.#fields[FIELD_COUNT * at + SIZE] = sizeBytes
    }
  }

  at(position: number): Witness {
    return {
      key: this.#keyAt(position),
      checksum: this.#field(position, CHECKSUM),
      sizeBytes: this.#field(position, SIZE),
    }
  }

  /** Returns the position of the first key that is not below `key`. */
  positionOf(key: string): number {
    let [low, high] = [0, this.#fields.length / FIELD_COUNT]
    if (key <= this.gte) return low
    if (key >= this.lt) return high
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#keyAt(middle) < key) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Replaces the witness of a key with this record. Returns false if the segment doesn't have the key. */
  overwrite(key: string, record: Buffer): boolean {
    const position = this.positionOf(key)
    if (FIELD_COUNT * position === this.#fields.length || this.#keyAt(position) !== key) return false
    this.#fields[FIELD_COUNT * position + CHECKSUM] = checksumIn(record)
    this.#fields[FIELD_COUNT * position + SIZE] = sizeIn(record)
    return true
  }

  #keyAt(position: number): string {
    return this.#keys.slice(position === 0 ? 0 : this.#field(position - 1, KEY_END), this.#field(position, KEY_END))
  }

  #field(position: number, field: number): number {
    return this.#fields[FIELD_COUNT * position + field] as number
  }
}
