// The change feeds of one `ReplicatedLevel`.
import { checkBoolean, checkMethods, refuse } from '../../base/option-checks.js'
import { type Coder, coderOf } from '../encodings.js'
import { notOpenError } from '../errors.js'
import { ALL_KEYS, type KeySpace, type Range, successor } from '../keys.js'
import type { MergedView } from '../state/merged-view.js'
import type { ChangesOptions, LevelChange } from '../types.js'
import { changeFeed } from './change-feed.js'
import { type Cursor, cursorOf, parseCursor } from './cursor.js'
import { FeedProbe } from './feed-probe.js'
import type { Link } from './link.js'
import type { Retention } from './retention.js'

const BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const
/** The options of `changes` besides those that select a sublevel or encodings. */
export const FEED_OPTIONS: readonly string[] = ['after', 'signal', 'progress', 'key', ...BOUNDS]

/** The database or sublevel that a feed reports on. */
export interface FeedScope {
  readonly prefix?: string
  keyEncoding(encoding?: unknown): unknown
  valueEncoding(): unknown
}

export class Feeds {
  readonly #link: Link
  readonly #space: KeySpace
  readonly #retention: Retention
  readonly #probe: FeedProbe
  /** Aborted when the database closes. */
  #opened = new AbortController()

  constructor(link: Link, space: KeySpace, retention: Retention) {
    this.#link = link
    this.#space = space
    this.#retention = retention
    this.#probe = new FeedProbe(link, () => void retention.require())
  }

  /** @param closed - ends the feed, besides `options.signal`. @throws LevelError; RaftError RAFT_INVALID_OPTION */
  open<K, V>(
    scope: FeedScope,
    options: ChangesOptions<K, V>,
    closed?: AbortSignal,
  ): AsyncGenerator<LevelChange<K, V>, void> {
    const { store } = this.#link
    const { signal, progress = false } = options
    if (!store.isOpen) throw notOpenError()
    const after = options.after === undefined ? this.#currentCursor() : parseCursor(options.after)
    if (signal !== undefined) checkMethods('signal', signal, ['addEventListener', 'removeEventListener'])
    checkBoolean('progress', progress)
    const prefix = this.#space.keyOf(Buffer.from(scope.prefix ?? ''))
    const keys = coderOf<K>(options.keyEncoding ?? scope.keyEncoding(), scope)
    const feed = changeFeed(this.#link, {
      after,
      range: rangeOf(prefix, keys, options),
      prefixLength: prefix.length,
      keys,
      values: coderOf<V>(options.valueEncoding ?? scope.valueEncoding(), scope),
      progress,
      signals: [this.#opened.signal, closed, signal].filter((each) => each !== undefined),
      probe: this.#probe,
    })
    void this.#retention.require(after.position)
    return feed
  }

  /** Resolves with the cursor of a view. @throws LevelError */
  async cursorOf(view: MergedView): Promise<string> {
    const head = await view.headOf(this.#space.prefix)
    const retaining = this.#retention.require(view.summary)
    // Don't wait for the history to start in format 1, where no command may have reached the `LevelState` yet, or if
    // reads are `local`, which promise not to wait for the cluster.
    if (this.#link.store.catalog.header !== null && this.#link.consistency !== 'local') await retaining
    return cursorOf(view.summary, head)
  }

  /** Ends all open feeds. Feeds that are opened later are unaffected. */
  end(): void {
    this.#opened.abort()
    this.#opened = new AbortController()
    this.#probe.stop()
  }

  #currentCursor(): Cursor {
    const { summary, catalog } = this.#link.store
    return { position: summary, anchor: catalog.infoOf(this.#space.prefix).history?.head ?? summary }
  }
}

function rangeOf<K, V>(prefix: string, keys: Coder<K>, options: ChangesOptions<K, V>): Range {
  const { key } = options
  if (key !== undefined && BOUNDS.some((name) => options[name] !== undefined)) {
    refuse('changes was given both a key and a range: use `key`, or `gt`, `gte`, `lt` and `lte`')
  }
  const { gt, gte, lt, lte } = key === undefined ? options : { gt: undefined, gte: key, lt: undefined, lte: key }
  const keyOf = (bound: K): string => {
    if (bound === null) refuse('a key or bound of changes is null: give a key, or leave the option out')
    return prefix + Buffer.from(keys.encode(bound)).toString('latin1')
  }
  return {
    gte: gte !== undefined ? keyOf(gte) : gt !== undefined ? successor(keyOf(gt)) : prefix,
    lt: lte !== undefined ? successor(keyOf(lte)) : lt !== undefined ? keyOf(lt) : prefix + ALL_KEYS.lt,
    reverse: false,
  }
}
