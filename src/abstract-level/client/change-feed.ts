// Reads one database's changes from the local change log, at the reader's pace.
import type { LogIndex } from '../../core/types.js'
import { unlessAborted, unwatchAbort, watchAbort, withAnySignal } from '../../node/platform/abort-watch.js'
import { ignore } from '../../node/platform/promises.js'
import type { Coder } from '../encodings.js'
import { LevelError, notOpenError } from '../errors.js'
import { writesOf } from '../state/change-log.js'
import { valueOf } from '../state/records.js'
import type { LevelChange } from '../types.js'
import type { Pair } from '../write-command.js'
import type { Link } from './link.js'

export interface FeedOptions<K, V> {
  readonly after: LogIndex
  /** Only keys that begin with it are reported, and without it. */
  readonly prefix: string
  readonly keys: Coder<K>
  readonly values: Coder<V>
  /** Any of them ends the feed. */
  readonly signals: readonly AbortSignal[]
}

const ADVICE = 'read a snapshot, and continue after its index()'

/** @throws LevelError LEVEL_FEED_GAP, LEVEL_DATABASE_NOT_OPEN */
export function changeFeed<K, V>(link: Link, options: FeedOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
  const ended = new AbortController()
  const feed = changesAfter(link, { ...options, signals: [...options.signals, ended.signal] })
  const [end, fail] = [feed.return.bind(feed), feed.throw.bind(feed)]
  // A generator queues these behind a pending `next`, which waits for as long as nobody writes.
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

async function* changesAfter<K, V>(link: Link, options: FeedOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
  const { store } = link
  const { signals } = options
  let wake = ignore
  const listener = (): void => wake()
  store.changes.listeners.add(listener)
  for (const signal of signals) watchAbort(signal, listener)
  try {
    await checkStart(link, options)
    for (let { after } = options; !signals.some(({ aborted }) => aborted); ) {
      if (!store.isOpen) throw notOpenError()
      const { floor } = store.changes
      if (after < floor)
        throw gapError(link, `this node holds the changes after index ${floor}, but not all after ${after}`)
      const change = store.changes.firstAfter(after)
      if (change === undefined) {
        await new Promise<void>((resolve) => (wake = resolve))
        continue
      }
      after = change.index
      const operations = operationsIn(writesOf(change), options)
      if (operations.length > 0) yield { index: after, operations }
    }
  } finally {
    store.changes.listeners.delete(listener)
    for (const signal of signals) unwatchAbort(signal, listener)
  }
}

/** An index that this node lacks may come from a node that is ahead. If the cluster lacks it too, changes would be skipped. */
async function checkStart(
  link: Link,
  { after, signals }: Pick<FeedOptions<unknown, unknown>, 'after' | 'signals'>,
): Promise<void> {
  if (after <= link.store.summary.index) return
  try {
    await withAnySignal(signals, (signal) => unlessAborted(link.barrier('linearizable'), signal))
  } catch (error) {
    if (signals.some(({ aborted }) => aborted)) return
    throw error
  }
  const { index } = link.store.summary
  if (after > index)
    throw gapError(
      link,
      `the last change has index ${index}, so ${after} is from another cluster or state, or from before a backup was restored`,
    )
}

function gapError({ store }: Link, problem: string): LevelError {
  store.refusals.feedGaps += 1
  return new LevelError('LEVEL_FEED_GAP', `${problem}: ${ADVICE}`)
}

function operationsIn<K, V>(
  writes: readonly Pair[],
  { prefix, keys, values }: FeedOptions<K, V>,
): LevelChange<K, V>['operations'] {
  const operations: LevelChange<K, V>['operations'] = []
  try {
    for (const [stored, sealed] of writes) {
      if (!stored.startsWith(prefix)) continue
      const key = keys.decode(Buffer.from(stored.slice(prefix.length), 'latin1'))
      operations.push(
        sealed === null
          ? { type: 'del', key }
          : { type: 'put', key, value: values.decode(Buffer.from(valueOf(sealed))) },
      )
    }
  } catch (cause) {
    const advice = "give the feed the sublevel or the encodings that it was written with, or valueEncoding: 'buffer'"
    throw new LevelError('LEVEL_DECODE_ERROR', `a change can't be decoded: ${advice}`, { cause })
  }
  return operations
}
