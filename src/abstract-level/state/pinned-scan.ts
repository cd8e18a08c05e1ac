// Reads ranges of a past version of the state in one direction, through LevelDB iterators that stay open after their
// LevelDB snapshot is closed. An iterator retains the memtables and tables that existed when it was created. Commits
// therefore needn't save overwritten values for the scan, and compactions don't keep old versions of keys for it.
import type { AbstractSnapshot } from 'abstract-level'
import { ignore } from '../../base/promises.js'
import { ALL_KEYS, contains, type Range } from '../keys.js'
import type { Reader } from './database.js'
import { FENCED_KEY } from './records.js'
import {
  type LevelIterator,
  openIterator,
  type PageRequest,
  readPageFrom,
  type Records,
  type StoredRecord,
} from './verified-pages.js'
import type { Page } from './verified-reads.js'

export type Direction = Pick<Range, 'reverse'>

const FIRST_KEY = '\0'

export class PinnedScan {
  readonly #entries: LevelIterator
  /** Reads the same records without their values. */
  readonly #keys: LevelIterator
  /** The last read, which never rejects. */
  #reading: Promise<void> = Promise.resolve()
  #failure: Error | null = null

  /**
   * @param given - a LevelDB snapshot of the state to read, which may be closed as soon as the constructor returns. If
   * undefined, the current state is read.
   */
  constructor(reader: Reader, given: AbstractSnapshot | undefined, { reverse }: Direction) {
    const snapshot = given ?? reader.snapshot()
    // Throw if the LevelDB snapshot is already closed. `openIterator` can't detect that, because it gets only the
    // wrapper below.
    snapshot.ref()
    snapshot.unref()
    // Wrap the LevelDB snapshot to disable `ref`, which abstract-level calls before each read and which throws once the
    // snapshot is closed.
    const detached = Object.create(snapshot, { ref: { value: ignore }, unref: { value: ignore } }) as AbstractSnapshot
    const range = { ...ALL_KEYS, gte: FIRST_KEY, reverse }
    this.#entries = openIterator(reader, detached, range, 'buffer')
    this.#keys = openIterator(reader, detached, range, 'none')
    if (given === undefined) void snapshot.close()
  }

  get isAborted(): boolean {
    return this.#failure !== null
  }

  /** Reads a page of a range in the scan's direction. Calls never overlap. */
  page(request: PageRequest): Promise<Page> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const page = readPageFrom(
      (records, values) => this.#seek(values === 'none' ? this.#keys : this.#entries, records),
      request,
      this,
    )
    this.#reading = page.then(ignore, ignore)
    return page
  }

  /** Releases the tables once the read in progress has ended. Later reads fail with `error`. */
  async abort(error: Error): Promise<void> {
    this.#failure = error
    await this.#reading
    await this.close()
  }

  async close(): Promise<void> {
    await Promise.all([this.#entries.close(), this.#keys.close()])
  }

  #seek(iterator: LevelIterator, range: Range): Records {
    // Seek to the previous page's last key rather than past it, because `seek` skips deleted keys synchronously.
    iterator.seek(range.reverse ? range.lt : range.gte.slice(0, range.gte.endsWith('\0') ? -1 : undefined))
    let hasEnded = false
    const nextv = async (size: number): Promise<StoredRecord[]> => {
      while (!hasEnded) {
        const entries = await iterator.nextv(size)
        const last = entries.at(-1)?.[0]
        hasEnded = last === undefined || (range.reverse ? last < range.gte : last >= range.lt)
        if (hasEnded) await this.#throwIfUnreadable(iterator, range)
        const inside = entries.filter(([key]) => contains(range, key))
        if (inside.length > 0) return inside
      }
      return []
    }
    const seek = (target: string): void => {
      iterator.seek(target)
      hasEnded = false
    }
    return { nextv, seek }
  }

  /**
   * Throws if the iterator has skipped an unreadable table. LevelDB reports that only at the end of an iteration, so
   * this method reads past the last key. Seeking outside the iterator's range is no alternative, because classic-level
   * then aborts the process if the state is empty.
   */
  async #throwIfUnreadable(iterator: LevelIterator, { reverse }: Direction): Promise<void> {
    iterator.seek(reverse ? FIRST_KEY : FENCED_KEY)
    await iterator.nextv(2)
  }
}
