// Deletes a range of keys, one page at a time. As in LevelDB, the deletion is not atomic.
//
// `clear` deletes key by key, because feeds and open iterators need the keys, and every read would have to check a
// range tombstone.
import { LevelError } from '../errors.js'
import type { Range } from '../keys.js'
import type { ValueEntry } from '../state/merged-view.js'
import type { Pair } from '../write-command.js'
import type { RangeSource } from './iterator.js'

interface Clearing {
  readonly range: Range
  /** The most keys to delete; negative for no limit. */
  readonly limit: number
  /** The node's limit on the size of a command. */
  readonly commandBytes: number
}

/**
 * Maximum size of a batch of deletions. The batches of a page share log entries anyway, and small ones still fit if the
 * leader's `commandBytes` is lower than this node's.
 */
const BATCH_BYTES = 16 * 1024
/** What a deletion adds to a batch, besides its key. */
const DELETION_BYTES = 8

/**
 * Deletes the keys in a range, up to `limit`.
 * @param remove - writes one batch of deletions. Concurrent calls share log entries.
 * @throws LevelError
 */
export async function clearRange(
  source: RangeSource,
  { range, limit, commandBytes }: Clearing,
  remove: (deletions: readonly Pair[]) => Promise<void>,
): Promise<void> {
  // Leave half of a command for its headers.
  const batchBytes = Math.min(BATCH_BYTES, commandBytes / 2)
  let hasBegun = false
  try {
    for await (const page of (await source.ready()).pages(range, limit < 0 ? undefined : limit, true)) {
      hasBegun = true
      await Promise.all(batchesOf(page, batchBytes).map((batch) => remove(batch)))
    }
  } catch (error) {
    if (!hasBegun || !(error instanceof LevelError)) throw error
    const text = `clear may have deleted some of the keys: ${error.message}`
    throw new LevelError(error.code, text, { cause: error.cause, outcome: 'unknown' })
  } finally {
    source.close()
  }
}

/** Splits the deletions of a page into batches of at most `maxBytes`. A longer key gets a batch of its own. */
function batchesOf(page: readonly ValueEntry[], maxBytes: number): Pair[][] {
  const batches: Pair[][] = []
  let batch: Pair[] = []
  let sizeBytes = Number.POSITIVE_INFINITY
  for (const [key] of page) {
    sizeBytes += DELETION_BYTES + key.length
    if (sizeBytes > maxBytes) {
      batch = []
      batches.push(batch)
      sizeBytes = DELETION_BYTES + key.length
    }
    batch.push([key, null])
  }
  return batches
}
