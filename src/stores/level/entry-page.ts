// Reads one page of log entries with a new iterator, and distinguishes an I/O error from a missing entry.
import type { LogIndex } from '../../core/types.js'
import { sliceBytesOf } from '../read-slices.js'
import { BYTES, type LevelDatabase } from './database.js'
import { keyOf, TABLE } from './keys.js'

/** Each entry counts as at least this many bytes of a page, because small entries also take time to decode. */
const MIN_ENTRY_BYTES = 256
/** The most that a closed iterator may keep of a page, apart from one entry. */
const MAX_HELD_BYTES = 64 * 1024

/**
 * The caller's response to a record: `more` asks for the next record, `enough` ends the read, and `mismatch` means that
 * a different record was expected.
 */
export type Taken = 'more' | 'enough' | 'mismatch'

interface Page {
  readonly first: LogIndex
  readonly last: LogIndex
  readonly maxBytes: number
  /** The most entries in one record, whose key is the last of them. */
  readonly recordEntries: number
}

/**
 * Passes one page of records from the start of `first..last` to `take`. Returns the last result of `take`, or
 * `mismatch` if there are no records. Rejects with the database's error.
 */
export async function readPage(
  database: LevelDatabase,
  { first, last, maxBytes, recordEntries }: Page,
  take: (record: Uint8Array) => Taken,
): Promise<Taken> {
  const pageBytes = sliceBytesOf(maxBytes)
  const count = Math.min(Math.floor(pageBytes / MIN_ENTRY_BYTES), last - first + 1)
  const lt = keyOf(TABLE.entry, first + count + (recordEntries - 1))
  // Each record contains its index, and a buffer for its key would cost as much as the record's. Only our own
  // database knows this option: an application's wrapper may rely on the keys.
  const range = { gte: keyOf(TABLE.entry, first), lt, skipsKeys: true }
  const iterator = database.iterator({ ...BYTES, ...range, highWaterMarkBytes: pageBytes })
  try {
    let taken: Taken = 'mismatch'
    const records = await iterator.nextv(count)
    for (const [, record] of records) {
      taken = take(record)
      if (taken !== 'more') break
    }
    // Read to the end of the range, because the mismatch may come from a table that LevelDB couldn't open. LevelDB
    // skips such a table, and reports the error only at the end.
    if (taken === 'mismatch') {
      while ((await iterator.nextv(count)).length > 0);
    } else if (records.reduce((sum, [, record]) => sum + record.byteLength, 0) > MAX_HELD_BYTES) {
      // classic-level keeps a copy of an iterator's last batch until a full garbage collection, which V8 puts off
      // because it can't see that memory. So end a large page with a small batch. Its errors concern entries that
      // weren't taken.
      await iterator.nextv(1).catch(() => undefined)
    }
    return taken
  } finally {
    await iterator.close()
  }
}
