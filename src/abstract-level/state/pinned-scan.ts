// Reads ranges of a past version of the state in one direction, through one LevelDB iterator that stays open after its
// snapshot is closed. An iterator retains the memtables and tables that existed when it was created. Commits therefore
// needn't save overwritten values for the scan, and compactions don't keep old versions of keys for it.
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
  /** The last read, which never rejects. */
  #reading: Promise<void> = Promise.resolve()
  #failure: Error | null = null

  /**
   * @param given - a snapshot of the state to read, which may be closed as soon as the constructor returns. If
   * undefined, the current state is read.
   */
  constructor(reader: Reader, given: AbstractSnapshot | undefined, { reverse }: Direction) {
    const snapshot = given ?? reader.snapshot()
    // Throw if the snapshot is already closed. `openIterator` can't detect that, because it gets only the wrapper
    // below.
    snapshot.ref()
    snapshot.unref()
    // Wrap the snapshot to disable `ref`, which abstract-level calls before each read and which throws once the
    // snapshot is closed.
    const detached = Object.create(snapshot, { ref: { value: ignore }, unref: { value: ignore } }) as AbstractSnapshot
    this.#iterator = openIterator(reader, detached, { ...ALL_KEYS, gte: FIRST_KEY, reverse })
    if (given === undefined) void snapshot.close()
  }

  get isAborted(): boolean {
    return this.#failure !== null
  }

  /** Reads up to `count` entries from the start of a range in the scan's direction. Calls never overlap. */
  page(range: Range, count: number): Promise<Page> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const page = readPageFrom((records) => this.#seek(records), range, count)
    this.#reading = page.then(ignore, ignore)
    return page
  }

  /** Releases the tables once the read in progress has ended. Later reads fail with `error`. */
  async abort(error: Error): Promise<void> {
    this.#failure = error
    await this.#reading
    await this.close()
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
   * Throws if the iterator has skipped an unreadable table. LevelDB reports that only at the end of an iteration, so
   * this method reads past the last key. Seeking outside the iterator's range is no alternative, because classic-level
   * then aborts the process if the state is empty.
   */
  async #throwIfUnreadable({ reverse }: Direction): Promise<void> {
    this.#iterator.seek(reverse ? FIRST_KEY : FENCED_KEY)
    await this.#iterator.nextv(2)
  }
}
