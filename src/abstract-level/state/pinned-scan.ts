// Reads ranges of an old state in one direction, through one LevelDB iterator that outlives its snapshot. An iterator
// keeps the memtables and tables that it was created on, so commits needn't save anything for it, and compactions don't
// keep old versions for it.
import type { AbstractIterator, AbstractSnapshot } from 'abstract-level'
import { ignore } from '../../node/platform/promises.js'
import { ALL_KEYS, contains, type Range } from '../keys.js'
import type { Reader } from './database.js'
import { FENCED_KEY } from './records.js'
import { type Entry, openIterator, type Page, readPageFrom, type Records } from './verified-reads.js'

export type Direction = Pick<Range, 'reverse'>

const FIRST_KEY = '\0'

export class PinnedScan {
  readonly #iterator: AbstractIterator<unknown, string, Buffer>

  /** @param given - the state to read, which may be closed as soon as this returns; the present one by default */
  constructor(reader: Reader, given: AbstractSnapshot | undefined, { reverse }: Direction) {
    const snapshot = given ?? reader.snapshot()
    // Check the snapshot itself, because `openIterator` sees only the wrapper below.
    snapshot.ref()
    snapshot.unref()
    // abstract-level calls `ref` before each read, which throws once the snapshot is closed.
    const detached = Object.create(snapshot, { ref: { value: ignore }, unref: { value: ignore } }) as AbstractSnapshot
    this.#iterator = openIterator(reader, detached, { ...ALL_KEYS, gte: FIRST_KEY, reverse })
    if (given === undefined) void snapshot.close()
  }

  /** Reads up to `count` entries from the start of a range in the scan's direction. Calls never overlap. */
  page(range: Range, count: number): Promise<Page> {
    return readPageFrom((records) => this.#seek(records), range, count)
  }

  close(): Promise<void> {
    return this.#iterator.close()
  }

  #seek(range: Range): Records {
    const iterator = this.#iterator
    // Seek to the previous page's last key rather than past it, because `seek` skips deleted keys synchronously.
    iterator.seek(range.reverse ? range.lt : range.gte.slice(0, range.gte.endsWith('\0') ? -1 : undefined))
    let hasEnded = false
    const nextv = async (size: number): Promise<Entry[]> => {
      while (!hasEnded) {
        const entries = await iterator.nextv(size)
        const last = entries.at(-1)?.[0]
        hasEnded = last === undefined || (range.reverse ? last < range.gte : last >= range.lt)
        if (hasEnded) await this.#throwIfUnreadable(range)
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
   * Reads past the last key, where the iterator throws if it has skipped an unreadable table. It must not seek outside
   * its range instead, because classic-level then aborts the process if the state is empty.
   */
  async #throwIfUnreadable({ reverse }: Direction): Promise<void> {
    this.#iterator.seek(reverse ? FIRST_KEY : FENCED_KEY)
    await this.#iterator.nextv(2)
  }
}
