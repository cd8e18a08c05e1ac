// Finds the keys that the LevelDB bug google/leveldb#320 has affected or can still affect, by reading the tables of a
// closed database. The bug makes a lookup find a key's old version before its new one. LevelDB's own iterators can't
// find all such keys, because they hide a deleted key even if a lookup returns its old value.
import { join } from 'node:path'
import { namesIn } from '../files/open-file.js'
import { isFormatError, LevelReader } from './binary-reader.js'
import { checkedManifest, DamagedFile } from './directory-guard.js'
import { tableNames } from './file-names.js'
import type { TableFile } from './manifest.js'
import { keysInTable } from './table.js'

/**
 * A key for which a lookup finds an older version before a newer one, or that has versions in two tables of the same
 * level (other than level 0).
 */
export interface MisorderedKey {
  readonly key: Buffer
  /** Whether the newest version in the tables is a deletion. */
  readonly isDeleted: boolean
}

interface Table extends TableFile {
  readonly number: number
  readonly path: string
}

interface Version {
  /** The key as a string with one character per byte, so that string comparison matches LevelDB's key order. */
  readonly key: string
  readonly sequence: number
  readonly isDeleted: boolean
  readonly table: Table
}

/** Bytes at the end of a table's key: type (1), sequence number (7). */
const TAG_BYTES = 8
const DELETION = 0

/**
 * Returns the keys whose versions are misordered. Reads and verifies all tables, a megabyte at a time. Writing a
 * misordered key again repairs it, because compactions then merge the new version with all older ones.
 * @param onProgress - called after each table
 * @throws RaftError RAFT_CORRUPTION, RAFT_STORAGE; the system's errors
 */
export async function findMisorderedKeys(
  folder: string,
  onProgress: (progress: { readonly doneBytes: number; readonly totalBytes: number }) => void,
): Promise<readonly MisorderedKey[]> {
  const tables = await tablesIn(folder)
  const totalBytes = tables.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  let doneBytes = 0
  const onRead = ({ sizeBytes }: Table): void => onProgress({ doneBytes: (doneBytes += sizeBytes), totalBytes })
  const cursors = sortedRuns(tables).map((run) => new Cursor(versionsIn(run, onRead)))
  const found: MisorderedKey[] = []
  try {
    for (const cursor of cursors) await cursor.refill()
    for (let key = lowestKey(cursors); key !== undefined; key = lowestKey(cursors)) {
      const versions: Version[] = []
      for (const cursor of cursors) {
        while (cursor.version?.key === key) {
          versions.push(cursor.version)
          if (!cursor.advance()) await cursor.refill()
        }
      }
      if (!versions.some(isMisordered)) continue
      const newest = versions.reduce((one, other) => (other.sequence > one.sequence ? other : one))
      found.push({ key: Buffer.from(key, 'latin1'), isDeleted: newest.isDeleted })
    }
  } finally {
    await Promise.all(cursors.map((cursor) => cursor.close()))
  }
  return found
}

async function tablesIn(folder: string): Promise<readonly Table[]> {
  const names = new Set(await namesIn(folder))
  const { tables } = await checkedManifest(folder, names)
  return [...tables].map(([number, file]) => {
    const [name, formerName] = tableNames(number)
    return { ...file, number, path: join(folder, names.has(formerName) ? formerName : name) }
  })
}

/**
 * Groups the tables into sorted runs, in the order in which a lookup tries them: one run for each level-0 table, newest
 * first, and then one run for each further level.
 */
function sortedRuns(tables: readonly Table[]): readonly (readonly Table[])[] {
  const levels = [...new Set(tables.map(({ level }) => level))].sort((one, other) => one - other)
  return levels.flatMap((level) => {
    const inLevel = tables.filter((table) => table.level === level)
    if (level === 0) return inLevel.sort((one, other) => other.number - one.number).map((table) => [table])
    return [inLevel.sort(bySmallestKey)]
  })
}

function bySmallestKey(one: Table, other: Table): number {
  const first = versionOf(one.smallestKey, one)
  const second = versionOf(other.smallestKey, other)
  if (first.key === second.key) return second.sequence - first.sequence
  return first.key < second.key ? -1 : 1
}

async function* versionsIn(run: readonly Table[], onRead: (table: Table) => void): AsyncGenerator<readonly Version[]> {
  for (const table of run) {
    try {
      for await (const keys of keysInTable(table.path, table.sizeBytes)) {
        if (keys.length > 0) yield keys.map((key) => versionOf(key, table))
      }
    } catch (error) {
      throw isFormatError(error) ? new DamagedFile(table.path, error.message) : error
    }
    onRead(table)
  }
}

function versionOf(tagged: Uint8Array, table: Table): Version {
  const tag = new LevelReader(tagged.subarray(-TAG_BYTES))
  const low = tag.fixed32()
  const high = tag.fixed32()
  const key = Buffer.from(tagged.buffer, tagged.byteOffset, tagged.length - TAG_BYTES).toString('latin1')
  return { key, sequence: high * 2 ** 24 + (low >>> 8), isDeleted: (low & 0xff) === DELETION, table }
}

function lowestKey(cursors: readonly Cursor[]): string | undefined {
  let lowest: string | undefined
  for (const { version } of cursors) {
    if (version !== undefined && (lowest === undefined || version.key < lowest)) lowest = version.key
  }
  return lowest
}

/** Returns whether a version of a key is misordered relative to the version that a lookup finds just before it. */
function isMisordered({ sequence, table }: Version, at: number, versions: readonly Version[]): boolean {
  if (at === 0) return false
  const before = versions[at - 1] as Version
  return before.sequence < sequence || (table.level > 0 && before.table.level === table.level && before.table !== table)
}

/**
 * A position in a sorted sequence (a run) of tables. Advancing is asynchronous only between blocks, because a promise
 * per key is too slow.
 */
class Cursor {
  readonly #blocks: AsyncGenerator<readonly Version[]>
  #block: readonly Version[] = []
  #at = 0

  constructor(blocks: AsyncGenerator<readonly Version[]>) {
    this.#blocks = blocks
  }

  /** The key version at the cursor; undefined after the last table. */
  get version(): Version | undefined {
    return this.#block[this.#at]
  }

  /** Moves to the next key version. Returns false at the end of a block, where the caller must call `refill`. */
  advance(): boolean {
    return ++this.#at < this.#block.length
  }

  async refill(): Promise<void> {
    const next = await this.#blocks.next()
    this.#block = next.done === true ? [] : next.value
    this.#at = 0
  }

  async close(): Promise<void> {
    await this.#blocks.return(undefined)
  }
}
