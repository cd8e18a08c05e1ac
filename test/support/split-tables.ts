// Steers real LevelDB into google/leveldb#320: two versions of a key in adjacent tables, of which only the first is
// compacted into the next level.
import { randomBytes } from 'node:crypto'
import { Level } from 'level'

/** The smallest table size that LevelDB accepts. */
export const TABLE_BYTES = 1024 * 1024

export type SmallLevel = Level<string, Buffer> & { compactRange(first: string, last: string): Promise<void> }

export async function openSmallLevel(location: string): Promise<SmallLevel> {
  const level = new Level<string, Buffer>(location, { valueEncoding: 'buffer', maxFileSize: TABLE_BYTES })
  await level.open()
  return level as SmallLevel
}

/** An incompressible value after which a compaction begins a new table. */
export const tableFiller = (): Buffer => randomBytes(TABLE_BYTES + 1)

/** Writes the memtable to a table, and compacts nothing. */
export const flush = (level: SmallLevel): Promise<void> => level.compactRange('\x7f', '\x7f')

export const compactAll = (level: SmallLevel): Promise<void> => level.compactRange('\x00', '\x7f')

/** Flushes the memtable, and then compacts only those tables of each level that begin with the key `\x00`. */
export const compactFirstTable = (level: SmallLevel): Promise<void> => level.compactRange('\x00', '\x00')
