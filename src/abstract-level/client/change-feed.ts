// One change feed: the changes in a range of one database, as fast as the application consumes them.
import { rejectWithCallerStack } from '../../base/caller-stack.js'
import type { LogIndex } from '../../core/types.js'
import { unlessAborted, unwatchAbort, watchAbort } from '../../base/abort-watch.js'
import { withAnySignal } from '../../base/any-signal.js'
import { ignore } from '../../base/promises.js'
import { buildWide } from '../../base/process-wide.js'
import { Serial } from '../../stores/serial.js'
import { type Coder, copyFor } from '../encodings.js'
import { LevelError } from '../errors.js'
import { contains, databaseOf, type Range } from '../keys.js'
import { LEVEL_LIMITS, WRITE_OVERHEAD_BYTES } from '../limits.js'
import type { LevelStore } from '../state/level-store.js'
import type { LevelChange } from '../types.js'
import { type Pair, sizeOfPair } from '../write-command.js'
import { ChangeLimit } from './change-limit.js'
import { ChangeReader, checkCursor, Gap } from './change-reader.js'
import { type Cursor, cursorOf } from './cursor.js'
import { FeedHub, type Match, Subscription } from './feed-hub.js'
import type { FeedProbe } from './feed-probe.js'
import type { Link } from './link.js'
import { Pacer } from './pacer.js'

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

/** What all feeds of a `LevelState` share. */
interface Shared {
  /** Feeds that are behind read one at a time, so that they don't each keep a page of the history in memory. */
  readonly catchUps: Serial
  readonly reading: Pacer
  /** Separate from `reading`, so that feeds that are behind don't delay the others. */
  readonly decoding: Pacer
}

/**
 * Holds a change until the application takes it. A suspended generator keeps what it has last yielded, so an idle feed
 * would otherwise keep a large change in memory.
 */
type Box<K, V> = LevelChange<K, V>[]

const sharedOfStore = buildWide('feed-pacers', () => new WeakMap<LevelStore, Shared>())

/** Creates a change feed. @throws LevelError LEVEL_FEED_GAP, LEVEL_CONNECTION_LOST, LEVEL_DATABASE_NOT_OPEN */
export function changeFeed<K, V>(link: Link, options: FeedOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
  const ended = new AbortController()
  const feed = new Feed(link, { ...options, signals: [...options.signals, ended.signal] }).changes()
  const iterator: AsyncGenerator<LevelChange<K, V>, void> = Object.create(feed)
  const unbox = (result: IteratorResult<Box<K, V>, void>): IteratorResult<LevelChange<K, V>, void> =>
    result.done === true ? result : { done: false, value: result.value.pop() as LevelChange<K, V> }
  iterator.next = () => feed.next().then(unbox)
  // Abort the feed before calling the generator's `return` or `throw`. Both wait for a pending `next`, which may wait
  // forever for a write.
  iterator.return = (value) => {
    ended.abort()
    return feed.return(value).then(unbox)
  }
  iterator.throw = (error) => {
    ended.abort()
    return feed.throw(error).then(unbox)
  }
  return iterator
}

class Feed<K, V> {
  readonly #link: Link
  readonly #options: FeedOptions<K, V>
  readonly #database: string
  readonly #shared: Shared
  readonly #limit: ChangeLimit
  /** The index up to which the changes have been read. */
  #position: LogIndex
  /** The index of the last change that was yielded. */
  #yielded: LogIndex
  /** What that change counts. A `for await` loop holds it until the next one has arrived. */
  #yieldedBytes = 0
  #resume: () => void = ignore
  readonly #wake = (): void => this.#resume()
  /** A feed that is suspended at a `yield` may never resume, and so never reach its `finally`. */
  readonly #onAbort = (): void => {
    this.#limit.release()
    this.#resume()
  }

  constructor(link: Link, options: FeedOptions<K, V>) {
    this.#link = link
    this.#options = options
    this.#database = databaseOf(options.range.gte)
    this.#shared = sharedOf(link)
    this.#limit = new ChangeLimit(options)
    this.#position = options.after.position.index
    this.#yielded = this.#position
  }

  async *changes(): AsyncGenerator<Box<K, V>, void> {
    const { signals } = this.#options
    for (const signal of signals) watchAbort(signal, this.#onAbort)
    try {
      await this.#checkStart()
      while (!this.#hasEnded) yield* this.#catchUpAndFollow()
    } catch (error) {
      if (this.#hasEnded) return
      if (!(error instanceof Gap)) throw error
      this.#link.store.refusals.feedGaps += 1
      this.#link.store.log({ reason: error.message }, 'Change feed ended')
      throw error
    } finally {
      this.#limit.release()
      for (const signal of signals) unwatchAbort(signal, this.#onAbort)
    }
  }

  get #hasEnded(): boolean {
    return this.#options.signals.some(({ aborted }) => aborted)
  }

  /** A cursor from another node may be ahead of this one, which must then catch up before it can check the cursor. */
  async #checkStart(): Promise<void> {
    const { after } = this.#options
    const { store } = this.#link
    if (after.position.index > store.summary.index || this.#lacksChangesAfter(after.position.index)) {
      await this.#catchUpWithCluster()
    }
    checkCursor(store, this.#database, after)
  }

  /**
   * Missing changes count as a gap only once the node has caught up, because a later entry may extend the history
   * backwards.
   */
  #lacksChangesAfter(index: LogIndex): boolean {
    const { changes, catalog } = this.#link.store
    return index < changes.floor.index && index < (catalog.infoOf(this.#database).history?.floor ?? Infinity)
  }

  #catchUpWithCluster(): Promise<void> {
    return withAnySignal(this.#options.signals, (signal) => unlessAborted(this.#link.barrier('linearizable'), signal))
  }

  async *#catchUpAndFollow(): AsyncGenerator<Box<K, V>, void> {
    const reader = new ChangeReader(this.#link.store, this.#database, this.#position)
    while (!reader.isAtHead()) {
      if (this.#lacksChangesAfter(reader.position)) await this.#catchUpWithCluster()
      const matches: Match[] = []
      try {
        await this.#shared.catchUps.run(() => this.#readPage(reader, matches))
      } finally {
        // Also yield the changes that precede a gap.
        for (const match of matches) yield* this.#deliver(match)
      }
      if (this.#hasEnded) return
    }
    const subscription = new Subscription(this.#options.range, reader.position, this.#wake)
    const hub = FeedHub.attach(this.#link, this.#database, subscription)
    try {
      yield* this.#follow(hub, subscription)
    } finally {
      hub.remove(subscription)
    }
    this.#position = subscription.position
  }

  /** Collects the feed's part of the next changes: a page of the history, or about as much from memory. */
  async #readPage(reader: ChangeReader, matches: Match[]): Promise<void> {
    const isWanted = (key: string): boolean => contains(this.#options.range, key)
    for (let readBytes = 0, count = 0; !this.#hasEnded && !reader.isAtHead();) {
      const change = await reader.next()
      const writes: Pair[] = []
      for await (const slice of reader.slicesOf(change, isWanted)) {
        const wanted = slice.filter(([key]) => isWanted(key))
        for (const pair of wanted) writes.push(pair)
        this.#limit.hold(this.#limit.sumOf(wanted))
        // The writes of a huge change would fill the heap even before they are decoded.
        if (writes.length > LEVEL_LIMITS.stepKeys) this.#limit.check(change, 0)
        await this.#shared.reading.admit(sizeOf(slice))
      }
      if (writes.length > 0) matches.push({ change, writes })
      readBytes += WRITE_OVERHEAD_BYTES + change.sizeBytes
      // Unpacked, a page of small records takes megabytes of heap in each feed.
      if ((count += writes.length) >= LEVEL_LIMITS.stepKeys) break
      if (readBytes >= LEVEL_LIMITS.feedTurnBytes && !reader.hasPage) break
    }
  }

  async *#follow(hub: FeedHub, subscription: Subscription): AsyncGenerator<Box<K, V>, void> {
    for (let isProgressDue = false; !this.#hasEnded;) {
      const match = subscription.take()
      if (match !== undefined) {
        this.#limit.hold(this.#limit.sumOf(match.writes))
        yield* this.#deliver(match)
      } else if (!subscription.isAttached) return
      else {
        const progress: FeedHub['progress'] = isProgressDue ? hub.progress : null
        if (progress === null || progress.index <= this.#yielded) isProgressDue = await this.#wait()
        else {
          isProgressDue = false
          this.#recordYield(progress.index, 0)
          yield [{ ...progress, operations: [] }]
        }
      }
    }
  }

  /** Resolves when the feed is woken; the result is true if the feed should report progress. @throws LevelError */
  #wait(): Promise<boolean> {
    const { probe, progress } = this.#options
    return new Promise((resolve, reject) => {
      const stop = probe.listen((error) => {
        if (error === null && !progress) return
        stop()
        if (error === null) resolve(true)
        else rejectWithCallerStack({ resolve, reject }, error)
      })
      this.#resume = () => {
        stop()
        resolve(false)
      }
    })
  }

  /** Decodes a change and yields it, unless the feed ends first. */
  async *#deliver(match: Match): AsyncGenerator<Box<K, V>, void> {
    const box = await this.#decode(match).finally(() => (match.writes.length = 0))
    if (box.length > 0) yield box
  }

  async #decode({ change, writes }: Match): Promise<Box<K, V>> {
    const countedBytes = this.#limit.sumOf(writes)
    const operations: LevelChange<K, V>['operations'] = []
    const positions = Buffer.isBuffer(change.content) ? null : new Map<string, number>()
    for (const slice of slicesOf(writes)) {
      const sizeBytes = sizeOf(slice)
      await this.#shared.decoding.admit(sizeBytes)
      if (this.#hasEnded) return []
      // A small change is always delivered.
      if (sizeBytes >= LEVEL_LIMITS.feedTurnBytes) this.#limit.check(change, this.#limit.sumOf(slice))
      for (const [key, value] of slice) {
        // Only an upload can write a key twice.
        const position = positions?.get(key) ?? operations.length
        positions?.set(key, position)
        operations[position] = this.#operationOf(key, value)
      }
    }
    this.#recordYield(change.index, countedBytes)
    return [{ index: change.index, cursor: cursorOf(change), operations }]
  }

  #recordYield(index: LogIndex, countedBytes: number): void {
    this.#yielded = index
    this.#limit.release(this.#yieldedBytes)
    this.#yieldedBytes = countedBytes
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

function sharedOf({ store, nextTurn }: Link): Shared {
  return sharedOfStore.getOrInsertComputed(store, () => ({
    catchUps: new Serial(),
    reading: new Pacer(nextTurn),
    decoding: new Pacer(nextTurn),
  }))
}

/** Removes the writes in slices that each take about one event loop turn to decode, and can then be freed. */
function* slicesOf(writes: Pair[]): Generator<readonly Pair[]> {
  for (writes.reverse(); writes.length > 0;) {
    let first = writes.length
    for (let sizeBytes = 0; first > 0 && sizeBytes < LEVEL_LIMITS.feedTurnBytes;) {
      sizeBytes += WRITE_OVERHEAD_BYTES + sizeOfPair(writes[--first] as Pair)
    }
    yield writes.splice(first).reverse()
  }
}

function sizeOf(writes: readonly Pair[]): number {
  return writes.reduce((sum, pair) => sum + WRITE_OVERHEAD_BYTES + sizeOfPair(pair), 0)
}
