// Reads one page of log entries with an iterator of its own, and tells an I/O error from a missing entry.
import type { LogIndex } from '../../core/types.js'
import { BYTES, type LevelDatabase } from './database.js'
import { keyOf, TABLE } from './keys.js'

/** Maximum number of entries per iterator call. */
export const PAGE_ENTRIES = 256
/** Maximum bytes per iterator call, which always returns at least one entry. */
const PAGE_BYTES = 256 * 1024

/** The caller's verdict on a record: it wants the next one, has enough, or expected another record. */
export type Taken = 'more' | 'enough' | 'mismatch'

/**
 * Passes the first records of `first..last` to `take`, and returns its last verdict, or `mismatch` if there are none.
 * Rejects with the database's error.
 */
export async function readPage(
  database: LevelDatabase,
  { first, last }: { readonly first: LogIndex; readonly last: LogIndex },
  take: (key: Uint8Array, record: Uint8Array) => Taken,
): Promise<Taken> {
  const count = Math.min(PAGE_ENTRIES, last - first + 1)
  const range = { gte: keyOf(TABLE.entry, first), lt: keyOf(TABLE.entry, first + count) }
  const iterator = database.iterator({ ...BYTES, ...range, highWaterMarkBytes: PAGE_BYTES })
  try {
    let taken: Taken = 'mismatch'
    for (const [key, record] of await iterator.nextv(count)) {
      taken = take(key, record)
      if (taken !== 'more') break
    }
    // LevelDB skips a table that it can't open, and reports the error only at the end of the range.
    if (taken === 'mismatch') while ((await iterator.nextv(count)).length > 0);
    return taken
  } finally {
    await iterator.close()
  }
}
