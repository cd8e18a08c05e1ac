// Serves the feeds of one database that have caught up. The hub decodes each change once, and passes it only to the
// feeds whose range the change touches. A feed that doesn't keep up is detached, and reads at its own pace until it has
// caught up again.
import type { LogIndex } from '../../core/types.js'
import { Queue } from '../../base/queue.js'
import { buildWide } from '../../base/process-wide.js'
import type { Range } from '../keys.js'
import { WRITE_OVERHEAD_BYTES } from '../limits.js'
import type { LevelStore } from '../state/level-store.js'
import type { Summary } from '../state/records.js'
import type { Pair } from '../write-command.js'
import { ChangeLimit } from './change-limit.js'
import { ChangeReader, type StoredChange } from './change-reader.js'
import { cursorOf } from './cursor.js'
import type { Link } from './link.js'
import { RangeIndex } from './range-index.js'

/** A feed is detached when its unread changes keep this much memory. */
const MAX_QUEUED_BYTES = 1024 * 1024
/** A hub passes this many writes to feeds in one turn of the event loop. */
const TURN_WRITES = 16_384
/** What an element takes in an array that is still growing. */
const REFERENCE_BYTES = 16

/** The writes of a change that are in a feed's range. */
export interface Match {
  readonly change: StoredChange
  readonly writes: Pair[]
}

/** A feed's registration with a hub. */
export class Subscription {
  readonly range: Range
  /** Changes up to this index are not passed to the feed. A detached feed continues after this index. */
  position: LogIndex
  isAttached = true
  readonly #wake: () => void
  readonly #matches = new Queue<Match>()
  #queuedBytes = 0

  constructor(range: Range, position: LogIndex, wake: () => void) {
    this.range = range
    this.position = position
    this.#wake = wake
  }

  /** Returns false if the queue is full. */
  offer(match: Match): boolean {
    if (this.#queuedBytes >= MAX_QUEUED_BYTES) return false
    this.#matches.push(match)
    this.#queuedBytes += WRITE_OVERHEAD_BYTES + match.change.sizeBytes
    this.#wake()
    return true
  }

  take(): Match | undefined {
    const match = this.#matches.shift()
    if (match !== undefined) this.#queuedBytes -= WRITE_OVERHEAD_BYTES + match.change.sizeBytes
    return match
  }

  detach(position: LogIndex): void {
    this.position = Math.max(this.position, position)
    this.isAttached = false
    this.#wake()
  }
}

const hubs = buildWide('feed-hubs', () => new WeakMap<LevelStore, Map<string, FeedHub>>())

export class FeedHub {
  readonly #store: LevelStore
  readonly #nextTurn: Link['nextTurn']
  readonly #database: string
  readonly #subscriptions = new RangeIndex<Subscription>()
  readonly #limit = new ChangeLimit(null)
  /** Whether the database has changes that the feeds haven't been given yet. */
  #isBehind = false
  /** The last change that the feeds have been given. */
  #served: Summary | null = null
  /** The writes that were passed to feeds since the hub last waited for an event loop turn. */
  #passedCount = 0

  private constructor({ store, nextTurn }: Link, database: string) {
    this.#store = store
    this.#nextTurn = nextTurn
    this.#database = database
  }

  /** Attaches a feed that has read every change that this node has applied. */
  static attach(link: Link, database: string, subscription: Subscription): FeedHub {
    const { store } = link
    const all = hubs.get(store) ?? new Map<string, FeedHub>()
    const hub = all.get(database) ?? new FeedHub(link, database)
    hubs.set(store, all.set(database, hub))
    hub.add(subscription)
    return hub
  }

  /** Not private, because `attach` may find a hub that another copy of the library has created. */
  add(subscription: Subscription): void {
    this.#subscriptions.add(subscription)
    this.#store.changes.listeners.set(this.#database, (previous) => this.#wake(previous))
  }

  /** The cursor up to which the attached feeds have been served; null until the hub has served a change or caught up. */
  get progress(): { readonly index: LogIndex; readonly cursor: string } | null {
    if (this.#isBehind) return this.#served && { index: this.#served.index, cursor: cursorOf(this.#served) }
    const { summary, catalog } = this.#store
    return { index: summary.index, cursor: cursorOf(summary, catalog.infoOf(this.#database).history?.head) }
  }

  remove(subscription: Subscription): void {
    this.#subscriptions.delete(subscription)
    const all = hubs.get(this.#store)
    if (!this.#subscriptions.isEmpty || all?.get(this.#database) !== this) return
    all.delete(this.#database)
    this.#store.changes.listeners.delete(this.#database)
  }

  #wake(previous: Summary): void {
    if (this.#isBehind) return
    this.#isBehind = true
    void Promise.resolve().then(() => this.#run(previous.index))
  }

  async #run(from: LogIndex): Promise<void> {
    const reader = new ChangeReader(this.#store, this.#database, from)
    let served = from
    try {
      for (; !this.#subscriptions.isEmpty && !reader.isAtHead(); served = reader.position) {
        await this.#serve(reader, served)
      }
    } catch {
      // Each feed continues by itself, and so reports the error if it affects that feed.
      for (const subscription of this.#subscriptions.all()) this.#detach(subscription, served)
    }
    this.#isBehind = false
  }

  async #serve(reader: ChangeReader, served: LogIndex): Promise<void> {
    const change = await reader.next()
    const wanting = (key: string): Subscription[] =>
      this.#subscriptions.matching(key).filter(({ position }) => position < change.index)
    const matched = new Map<Subscription, Pair[]>()
    let countedBytes = 0
    for await (const slice of reader.slicesOf(change, (key) => wanting(key).length > 0)) {
      for (const pair of slice) {
        const subscriptions = wanting(pair[0])
        // The feeds share a write, so it counts once, and a reference to it for each of them.
        if (subscriptions.length > 0) countedBytes += this.#limit.bytesOf(pair) + REFERENCE_BYTES * subscriptions.length
        for (const subscription of subscriptions) {
          const writes = matched.get(subscription)
          if (writes === undefined) matched.set(subscription, [pair])
          else writes.push(pair)
          this.#passedCount += 1
        }
        if (this.#passedCount < TURN_WRITES) continue
        this.#passedCount = 0
        this.#checkHeap(change, countedBytes)
        await this.#nextTurn()
      }
    }
    for (const [subscription, writes] of matched) {
      if (!subscription.offer({ change, writes })) this.#detach(subscription, served)
    }
    this.#served = { index: change.index, hash: change.hash }
  }

  /** The collected writes count only during this check. Otherwise they could get the feeds' previous change refused. */
  #checkHeap(change: StoredChange, countedBytes: number): void {
    this.#limit.hold(countedBytes)
    this.#limit.check(change, 0)
    this.#limit.release()
  }

  #detach(subscription: Subscription, position: LogIndex): void {
    this.remove(subscription)
    subscription.detach(position)
  }
}
