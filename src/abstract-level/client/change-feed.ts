// Reads one database's changes from the local change log, at the reader's pace.
import { unlessAborted, unwatchAbort, watchAbort, withAnySignal } from '../../node/platform/abort-watch.js'
import { ignore } from '../../node/platform/promises.js'
import type { Coder } from '../encodings.js'
import { LevelError, notOpenError } from '../errors.js'
import { writesOf } from '../state/change-log.js'
import { type Summary, valueOf } from '../state/records.js'
import type { LevelChange } from '../types.js'
import type { Pair } from '../write-command.js'
import { cursorOf } from './cursor.js'
import type { Link } from './link.js'

export interface FeedOptions<K, V> {
  readonly after: Summary
  /** The feed reports only keys with this prefix, and strips the prefix from them. */
  readonly prefix: string
  readonly keys: Coder<K>
  readonly values: Coder<V>
  /** The feed ends when any of these signals is aborted. */
  readonly signals: readonly AbortSignal[]
}

const ADVICE = 'read a snapshot, and continue after its cursor()'

/** Creates a database's change feed. @throws LevelError LEVEL_FEED_GAP, LEVEL_DATABASE_NOT_OPEN */
export function changeFeed<K, V>(link: Link, options: FeedOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
  const ended = new AbortController()
  const feed = changesAfter(link, { ...options, signals: [...options.signals, ended.signal] })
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

async function* changesAfter<K, V>(link: Link, options: FeedOptions<K, V>): AsyncGenerator<LevelChange<K, V>, void> {
  const { store } = link
  const { signals } = options
  let wake = ignore
  const listener = (): void => wake()
  store.changes.listeners.add(listener)
  for (const signal of signals) watchAbort(signal, listener)
  try {
    await checkStart(link, options)
    for (let after = options.after.index; !signals.some(({ aborted }) => aborted); ) {
      if (!store.isOpen) throw notOpenError()
      const floor = store.changes.floor.index
      if (after < floor)
        throw gapError(link, `this node holds the changes after index ${floor}, but not all after ${after}`)
      const change = store.changes.firstAfter(after)
      if (change === undefined) {
        await new Promise<void>((resolve) => (wake = resolve))
        continue
      }
      after = change.index
      const operations = operationsIn(writesOf(change), options)
      if (operations.length > 0) yield { index: after, cursor: cursorOf(change), operations }
    }
  } finally {
    store.changes.listeners.delete(listener)
    for (const signal of signals) unwatchAbort(signal, listener)
  }
}

/**
 * Checks that the feed's starting cursor belongs to this cluster's history. If the cursor is ahead of this node, as one
 * from another node may be, waits for this node to catch up first.
 */
async function checkStart(
  link: Link,
  { after, signals }: Pick<FeedOptions<unknown, unknown>, 'after' | 'signals'>,
): Promise<void> {
  const { store } = link
  try {
    if (after.index > store.summary.index)
      await withAnySignal(signals, (signal) => unlessAborted(link.barrier('linearizable'), signal))
  } catch (error) {
    if (signals.some(({ aborted }) => aborted)) return
    throw error
  }
  if (after.index < store.changes.floor.index || store.changes.has(after)) return
  const origin = 'it is from another cluster or state, or from before a backup was restored'
  throw gapError(link, `no change has the cursor ${cursorOf(after)}, so ${origin}`)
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
