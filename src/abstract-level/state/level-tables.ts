// Lists, measures and compacts the table files of an open LevelDB. It decides nothing about when to compact;
// `compactor.ts` does.
import { readdir } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Level } from 'level'
import { defaultReserveBytes } from '../../base/volume-shares.js'
import type { ReserveOptions } from '../../node/layer-access.js'
import { volumeSpaceOf } from '../../stores/files/space.js'
import { journalsAmong } from '../../stores/level/file-names.js'
import { trimInfoLog } from '../../stores/level/info-log.js'
import { newestJournal } from '../../stores/level/journal-writer.js'
import type { Table, Tables } from './database.js'

/** classic-level's own methods. The `Level` type declares only those that its browser build also has. */
interface NativeLevel {
  getProperty(name: string): string
  approximateSize(start: string, end: string): Promise<number>
  compactRange(start: string, end: string): Promise<void>
}

export interface LevelTablesOptions extends ReserveOptions {
  /** Returns the open LevelDB, which changes when it is reopened. */
  readonly level: () => Level<string, Buffer>
  readonly tableBytes: number
  /** Wraps each compaction. */
  readonly around?: (compact: () => Promise<void>) => Promise<void>
}

const POLL_MS = 1

export function levelTables(folder: string, options: LevelTablesOptions): Tables {
  const { tableBytes, reserveBytes, keptBytes, around = (compact) => compact() } = options
  const native = (): NativeLevel => options.level() as unknown as NativeLevel
  const description = (): string => native().getProperty('leveldb.sstables')
  return {
    tableBytes,
    list: () => parseTables(description()),
    hasReplacedTables: async () => {
      const names = await readdir(folder)
      const live = new Set(Array.from(description().matchAll(/^ (\d+):/gm), ([, number]) => Number(number)))
      // The output of a running compaction isn't listed yet, and has the highest numbers.
      const newest = [...live].reduce((most, number) => Math.max(most, number), 0)
      const stored = names.filter((name) => name.endsWith('.ldb')).map((name) => Number.parseInt(name, 10))
      return stored.some((number) => number < newest && !live.has(number))
    },
    sizeOf: (gte, lt) => native().approximateSize(gte, lt),
    space: async () => {
      const volume = await volumeSpaceOf(folder)
      if (volume === null) return { freeBytes: Number.POSITIVE_INFINITY, reserveBytes: 0 }
      return {
        freeBytes: volume.freeBytes,
        reserveBytes: keptBytes?.() || (reserveBytes ?? defaultReserveBytes(volume)),
      }
    },
    startCompaction: async (first, last) => {
      await trimInfoLog(folder)
      const journal = await newestJournal(folder)
      const done = around(() => native().compactRange(first, last))
      let hasEnded = false
      const end = (): void => void (hasEnded = true)
      done.then(end, end)
      // LevelDB starts a new journal together with the new memtable, and gives no other sign of that moment.
      while (!hasEnded && !(await hasJournalAfter(folder, journal))) await delay(POLL_MS)
      return { done }
    },
  }
}

async function hasJournalAfter(folder: string, journal: number): Promise<boolean> {
  return journalsAmong(await readdir(folder).catch(() => [])).some((number) => number > journal)
}

/**
 * Parses LevelDB's description of its tables. It doesn't escape backslashes and quotes, so a key that contains them may
 * come out wrong.
 */
function parseTables(text: string): Table[] {
  return text.split(/^--- level \d+ ---$/m).flatMap((lines, at) =>
    Array.from(lines.matchAll(/^ \d+:(\d+)\['(.*?)' @ \d+ : \d \.\. /gm), ([, size, escaped = '']) => {
      const bytes = escaped.replace(/\\x([\da-f]{2})/g, (_, hex: string) =>
        String.fromCharCode(Number.parseInt(hex, 16)),
      )
      return { level: at - 1, sizeBytes: Number(size), firstKey: Buffer.from(bytes, 'latin1').toString() }
    }),
  )
}
