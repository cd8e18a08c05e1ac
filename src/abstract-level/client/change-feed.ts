// One change feed: the changes in a range of one database, at the reader's pace.
import type { LogIndex } from '../../core/types.js'
import { unlessAborted, unwatchAbort, watchAbort, withAnySignal } from '../../node/platform/abort-watch.js'
import { ignore } from '../../node/platform/promises.js'
import { type Coder, copyFor } from '../encodings.js'
import { LevelError } from '../errors.js'
import { contains, databaseOf, type Range } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { LevelChange } from '../types.js'
import type { Pair } from '../write-command.js'
import { ChangeReader, checkCursor, Gap } from './change-reader.js'
import { type Cursor, cursorOf } from './cursor.js'
import { FeedHub, type Match, Subscription } from './feed-hub.js'
import type { FeedProbe } from './feed-probe.js'
import type { Link } from './link.js'

export interface FeedOptions<K, V> {
  readonly after: Cursor
  readonly range: Range
  /** The length of the prefix to strip from each key. */
  readonly prefixLength: number
  readonly keys: Coder<K>
  readonly values: Coder<V>
  readonly progress: boolean
  /** The feed ends when any of these signals is aborted. */
  readonly signals: readonly AbortSignal[]
  readonly probe: FeedProbe
}

/** Creates a change feed. @throws LevelError LEVEL_FEED_GAP, LEVEL_CONNECTION_LOST, LEVEL_DATABASE_NOT_OPEN */
export function changeFeed<K, V>(link: Link, options: FeedOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
  const ended = new AbortController()
  const feed = new Feed(link, { ...options, signals: [...options.signals, ended.signal] }).changes()
  const [end, fail] = [feed.return.bind(feed), feed.throw.bind(feed)]
  // Abort the feed before calling the generator's `return` or `throw`. Both wait for a pending `next`, which may wait
  // forever for a write.
  feed.return = (value) => {
    ended.abort()
    return end(value)
  }
  feed.throw = (error) => {
    ended.abort()
    return fail(error)
  }
  return feed
}

class Feed<K, V> {
  readonly #link: Link
  readonly #options: FeedOptions<K, V>
  readonly #database: string
  /** The index up to which the changes have been read. */
  #position: LogIndex
  /** The index of the last change that was yielded. */
  #yielded: LogIndex
  #resume: () => void = ignore
  readonly #wake = (): void => this.#resume()

  constructor(link: Link, options: FeedOptions<K, V>) {
    this.#link = link
    this.#options = options
    this.#database = databaseOf(options.range.gte)
    this.#position = options.after.position.index
    this.#yielded = this.#position
  }

  async *changes(): AsyncGenerator<LevelChange<K, V>, void> {
    const { signals } = this.#options
    for (const signal of signals) watchAbort(signal, this.#wake)
    try {
      await this.#checkStart()
      while (!this.#hasEnded) yield* this.#catchUpAndFollow()
    } catch (error) {
      if (this.#hasEnded) return
      if (error instanceof Gap) this.#link.store.refusals.feedGaps += 1
      throw error
    } finally {
      for (const signal of signals) unwatchAbort(signal, this.#wake)
    }
  }

  get #hasEnded(): boolean {
    return this.#options.signals.some(({ aborted }) => aborted)
  }

  /** A cursor from another node may be ahead of this one, which must then catch up before it can check the cursor. */
  async #checkStart(): Promise<void> {
    const { after, signals } = this.#options
    const { store } = this.#link
    if (after.position.index > store.summary.index)
      await withAnySignal(signals, (signal) => unlessAborted(this.#link.barrier('linearizable'), signal))
    checkCursor(store, this.#database, after)
  }

  async *#catchUpAndFollow(): AsyncGenerator<LevelChange<K, V>, void> {
    const { range } = this.#options
    const { store } = this.#link
    const reader = new ChangeReader(store, this.#database, this.#position)
    const isWanted = (key: string): boolean => contains(range, key)
    for (let readBytes = 0; !reader.isAtHead(); ) {
      const change = await reader.next()
      const writes: Pair[] = []
      for await (const slice of reader.slicesOf(change, isWanted))
        for (const pair of slice) if (isWanted(pair[0])) writes.push(pair)
      if (writes.length > 0 && !this.#hasEnded) yield await this.#decode({ change, writes })
      // Changes in memory need no I/O, so reading them would never let the event loop turn.
      if ((readBytes += change.sizeBytes) >= LEVEL_LIMITS.pageBytes / 8) {
        readBytes = 0
        await this.#link.nextTurn()
      }
      if (this.#hasEnded) return
    }
    const subscription = new Subscription(range, reader.position, this.#wake)
    const hub = FeedHub.attach(store, this.#database, subscription)
    try {
      yield* this.#follow(hub, subscription)
    } finally {
      hub.remove(subscription)
    }
    this.#position = subscription.position
  }

  async *#follow(hub: FeedHub, subscription: Subscription): AsyncGenerator<LevelChange<K, V>, void> {
    for (let isProgressDue = false; !this.#hasEnded; ) {
      const match = subscription.take()
      if (match !== undefined) yield await this.#decode(match)
      else if (!subscription.isAttached) return
      else {
        const progress: FeedHub['progress'] = isProgressDue ? hub.progress : null
        if (progress === null || progress.index <= this.#yielded) isProgressDue = await this.#wait()
        else {
          ;[isProgressDue, this.#yielded] = [false, progress.index]
          yield { ...progress, operations: [] }
        }
      }
    }
  }

  /** Resolves when the feed is woken, and with true if it is time to report progress. @throws LevelError */
  #wait(): Promise<boolean> {
    const { probe, progress } = this.#options
    return new Promise((resolve, reject) => {
      const stop = probe.listen((error) => {
        if (error === null && !progress) return
        stop()
        if (error === null) resolve(true)
        else reject(error)
      })
      this.#resume = () => {
        stop()
        resolve(false)
      }
    })
  }

  async #decode({ change, writes }: Match): Promise<LevelChange<K, V>> {
    const { stepKeys } = LEVEL_LIMITS
    const operations: LevelChange<K, V>['operations'] = []
    const positions = Buffer.isBuffer(change.content) ? null : new Map<string, number>()
    for (const [at, [key, value]] of writes.entries()) {
      if (at % stepKeys === stepKeys - 1) await this.#link.nextTurn()
      // Only an upload can write a key twice.
      const position = positions?.get(key) ?? operations.length
      positions?.set(key, position)
      operations[position] = this.#operationOf(key, value)
    }
    this.#yielded = change.index
    return { index: change.index, cursor: cursorOf(change), operations }
  }

  #operationOf(stored: string, value: Buffer | null): LevelChange<K, V>['operations'][number] {
    const { prefixLength, keys, values } = this.#options
    try {
      const key = keys.decode(copyFor(keys, stored.slice(prefixLength)))
      return value === null ? { type: 'del', key } : { type: 'put', key, value: values.decode(copyFor(values, value)) }
    } catch (cause) {
      const advice = "give the feed the sublevel or the encodings that it was written with, or valueEncoding: 'buffer'"
      throw new LevelError('LEVEL_DECODE_ERROR', `a change can't be decoded: ${advice}`, { cause })
    }
  }
}
