// The change feeds of one database object, and the request to keep the history that they resume from.
import { textOf } from '../../errors.js'
import { checkCount, checkMethods, refuse, show } from '../../option-checks.js'
import { hasCode } from '../../values.js'
import { type Coder, coderOf } from '../encodings.js'
import { notOpenError } from '../errors.js'
import { ALL_KEYS, type KeySpace, type Range, successor } from '../keys.js'
import { LEVEL_LIMITS } from '../limits.js'
import type { MergedView } from '../state/merged-view.js'
import type { ChangesOptions, LevelChange } from '../types.js'
import { writeCommand } from '../write-command.js'
import { changeFeed } from './change-feed.js'
import { type Cursor, cursorOf, parseCursor } from './cursor.js'
import { FeedProbe } from './feed-probe.js'
import type { Link } from './link.js'
import type { WriteQueue } from './write-queue.js'

const BOUNDS = ['gt', 'gte', 'lt', 'lte'] as const
/** The options of `changes` besides those that select a sublevel or encodings. */
export const FEED_OPTIONS: readonly string[] = ['after', 'signal', 'progress', 'key', ...BOUNDS]

/** The database or sublevel that a feed reports on. */
export interface FeedScope {
  readonly prefix?: string
  keyEncoding(): unknown
  valueEncoding(): unknown
}

export class Feeds {
  readonly #link: Link
  readonly #space: KeySpace
  readonly #writes: WriteQueue
  readonly #retentionBytes: number | undefined
  readonly #probe: FeedProbe
  /** Aborted when the database closes. */
  #opened = new AbortController()
  #retaining: Promise<void> | null = null
  /** Whether the option `retentionBytes` has taken effect. It does so once, so that two values don't alternate. */
  #isApplied = false

  /** @throws RaftError RAFT_INVALID_OPTION */
  constructor(link: Link, space: KeySpace, writes: WriteQueue, retentionBytes: number | undefined) {
    if (retentionBytes !== undefined) checkCount('retentionBytes', retentionBytes, 0)
    this.#link = link
    this.#space = space
    this.#writes = writes
    this.#retentionBytes = retentionBytes
    this.#probe = new FeedProbe(link, () => void this.#retain())
  }

  /** Applies the option `retentionBytes`. Call it when the database opens, and before each write. */
  applyRetention(): void {
    if (this.#retentionBytes !== undefined && !this.#isApplied) void this.#retain()
  }

  /** @throws LevelError; RaftError RAFT_INVALID_OPTION */
  open<K, V>(scope: FeedScope, options: ChangesOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
    const { store } = this.#link
    const { signal, progress = false } = options
    if (!store.isOpen) throw notOpenError()
    const after = options.after === undefined ? this.#currentCursor() : parseCursor(options.after)
    if (signal !== undefined) checkMethods('signal', signal, ['addEventListener', 'removeEventListener'])
    if (typeof progress !== 'boolean') refuse(`progress is ${show(progress)}: use true or false`)
    const prefix = this.#space.keyOf(Buffer.from(scope.prefix ?? ''))
    const keys = coderOf<K>(options.keyEncoding ?? scope.keyEncoding())
    const feed = changeFeed(this.#link, {
      after,
      range: rangeOf(prefix, keys, options),
      prefixLength: prefix.length,
      keys,
      values: coderOf<V>(options.valueEncoding ?? scope.valueEncoding()),
      progress,
      signals: signal === undefined ? [this.#opened.signal] : [this.#opened.signal, signal],
      probe: this.#probe,
    })
    void this.#retain()
    return feed
  }

  /** Resolves with the cursor of a view. @throws LevelError */
  async cursorOf(view: MergedView): Promise<string> {
    const head = await view.headOf(this.#space.prefix)
    const retaining = this.#retain()
    // Don't wait for an upgrade, or where reads promise not to wait for the cluster.
    if (this.#link.store.catalog.header !== null && this.#link.consistency !== 'local') await retaining
    return cursorOf(view.summary, head)
  }

  /** Ends all feeds. Later ones are unaffected. */
  end(): void {
    this.#opened.abort()
    this.#opened = new AbortController()
    this.#probe.stop()
  }

  #currentCursor(): Cursor {
    const { summary, catalog } = this.#link.store
    return { position: summary, anchor: catalog.infoOf(this.#space.prefix).history?.head ?? summary }
  }

  /** Starts the database's history, or gives it the configured size. Never rejects: the next call tries again. */
  #retain(): Promise<void> {
    const { store } = this.#link
    const current = store.catalog.infoOf(this.#space.prefix).history?.retentionBytes ?? 0
    const isDone = this.#retentionBytes === undefined ? current > 0 : this.#isApplied
    if (isDone || !store.isOpen) return Promise.resolve()
    this.#retaining ??= this.#send()
      .catch((error: unknown) => {
        if (!hasCode(error, 'LEVEL_DATABASE_NOT_OPEN'))
          store.log({ reason: textOf(error) }, 'Start of a history for change feeds postponed')
      })
      .finally(() => (this.#retaining = null))
    return this.#retaining
  }

  async #send(): Promise<void> {
    const link = this.#link
    if (link.store.catalog.header === null && (await link.upgrade()).length > 0) return
    const [database, configured] = [this.#space.prefix, this.#retentionBytes]
    const sizeBytes = configured ?? LEVEL_LIMITS.retentionBytes
    const sent = link.propose(
      writeCommand([], { type: 'retain', database, sizeBytes, replaces: configured !== undefined }),
    )
    // The history must include this object's next write.
    this.#writes.holdUntil(sent)
    await sent
    this.#isApplied = true
  }
}

function rangeOf<K, V>(prefix: string, keys: Coder<K>, options: ChangesOptions<K, V>): Range {
  const { key } = options
  if (key !== undefined && BOUNDS.some((name) => options[name] !== undefined))
    refuse('changes was given both a key and a range: use `key`, or `gt`, `gte`, `lt` and `lte`')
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
