// Iterates over a point-in-time view of the database, a page at a time.
import { AbstractIterator } from 'abstract-level'
import { withCallerStack } from '../../base/caller-stack.js'
import { unlessAborted } from '../../base/abort-watch.js'
import { copyFor, type FinalEncodings, withStringKeys } from '../encodings.js'
import { LevelError } from '../errors.js'
import { type Bounds, isEmpty, type KeySpace, type Range, remainder, startingAt } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import { ownedBytesOf } from '../state/extended-values.js'
import { sizeOf } from '../state/verified-reads.js'
import type { MergedView, ValueEntry } from '../state/merged-view.js'

/** What abstract-level passes to `_iterator`. */
export interface IteratorOptions extends Bounds {
  readonly keys?: boolean
  readonly values?: boolean
  readonly limit: number
  readonly signal?: AbortSignal | null | undefined
  readonly snapshot?: unknown
  readonly finalEncodings: FinalEncodings
}

/** The point-in-time view that an iterator reads, and the function that releases it. */
export interface RangeSource {
  readonly ready: () => Promise<MergedView>
  close(): void
}

type Item = [key: Buffer | string | undefined, value: Buffer | undefined]

/** Size of the first page: many iterators read little. Pages grow even beyond `limit`, since keys may have expired. */
const FIRST_PAGE_ENTRIES = 16
/** An iterator with a `limit` up to this one is expected to reach it, so its first page has that size. */
const MAX_EXPECTED_ENTRIES = 1_000

export class ViewIterator extends AbstractIterator<object, unknown, unknown> {
  readonly #options: IteratorOptions
  readonly #space: KeySpace
  readonly #source: RangeSource
  readonly #range: Range
  readonly #hasStringKeys: boolean
  #unread: Range
  #page: readonly ValueEntry[] = []
  #position = 0
  #readAhead: number

  constructor(db: object, options: IteratorOptions, space: KeySpace, pin: () => RangeSource) {
    // Parse the range first, so that an invalid range throws before there is a view to close.
    const range = space.rangeOf(options)
    const source = pin()
    const stringOptions = withStringKeys(options)
    super(db, stringOptions ?? (options as object))
    this.#hasStringKeys = stringOptions !== null
    this.#options = options
    this.#space = space
    this.#source = source
    this.#range = range
    this.#unread = this.#range
    this.#readAhead = this.limit <= MAX_EXPECTED_ENTRIES ? this.limit : FIRST_PAGE_ENTRIES
  }

  protected async _next(): Promise<Item | undefined> {
    while (this.#position === this.#page.length) {
      if (isEmpty(this.#unread)) return undefined
      await this.#readPage(1)
    }
    return this.#take()
  }

  protected async _nextv(size: number): Promise<Item[]> {
    while (this.#page.length - this.#position < size && !isEmpty(this.#unread) && !this.#holdsFullPage()) {
      await this.#readPage(size - (this.#page.length - this.#position))
    }
    const items: Item[] = []
    while (items.length < size && this.#position < this.#page.length) items.push(this.#take())
    return items
  }

  protected _seek(target: Buffer): void {
    this.#unread = startingAt(this.#range, this.#space.keyOf(target))
    this.#page = []
    this.#position = 0
    this.#readAhead = FIRST_PAGE_ENTRIES
  }

  protected async _close(): Promise<void> {
    this.#page = []
    this.#source.close()
  }

  #take(): Item {
    const [key, sealed] = this.#page[this.#position++] as ValueEntry
    const { keys, values, finalEncodings } = this.#options
    const own = key.slice(this.#space.prefix.length)
    return [
      keys === false ? undefined : this.#hasStringKeys ? own : copyFor(finalEncodings.keys, own),
      values === false ? undefined : ownedBytesOf(finalEncodings.values, sealed),
    ]
  }

  #holdsFullPage(): boolean {
    return sizeOf(this.#page.slice(this.#position)) >= LEVEL_LIMITS.pageBytes
  }

  /** Appends the next page to the buffered entries. If the read fails, the iterator's position is unchanged. */
  async #readPage(neededCount: number): Promise<void> {
    const count = Math.max(neededCount, this.#readAhead)
    this.#readAhead = Math.min(4 * this.#readAhead, LEVEL_LIMITS.pageEntries)
    const { signal, values } = this.#options
    const view = await abortable(this.#source.ready(), signal)
    const { entries, range } = await abortable(view.page(this.#unread, count, values === false), signal)
    this.#unread = remainder(this.#unread, range)
    this.#page = this.#page.slice(this.#position).concat(entries)
    this.#position = 0
  }
}

function abortable<T>(promise: Promise<T>, signal: AbortSignal | null | undefined): Promise<T> {
  if (signal === undefined || signal === null) return promise
  return unlessAborted(promise, signal).catch((error: unknown) => {
    if (!signal.aborted) throw withCallerStack(error)
    throw new LevelError('LEVEL_ABORTED', 'the iterator was aborted', { cause: signal.reason })
  })
}
