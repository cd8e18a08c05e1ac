// LevelDB's manifest: which tables and journals make up the database now. LevelDB mistakes an unreadable last edit for
// one that a crash cut off. It then doesn't notice if the files that the edit named are gone.
import { LevelReader } from './binary-reader.js'

/** The database as the manifest describes it. */
export interface Manifest {
  /** Journals from this number on are not in tables yet. 0 for a database that was never opened. */
  readonly logNumber: number
  /** By file number. */
  readonly tables: ReadonlyMap<number, TableFile>
}

interface TableFile {
  readonly sizeBytes: number
  readonly smallestKey: Uint8Array
}

/** Applies the edits in their order. Throws a RangeError for one that makes no sense. */
export function readManifest(edits: readonly (readonly Uint8Array[])[]): Manifest {
  const tables = new Map<number, TableFile>()
  let logNumber: number | null = null
  for (const fragments of edits) {
    const reader = new LevelReader(fragments.length === 1 ? (fragments[0] as Uint8Array) : Buffer.concat(fragments))
    while (!reader.isAtEnd) {
      const tag = reader.varint()
      if (tag === 1) reader.text()
      else if (tag === 2) logNumber = reader.varint()
      else if (tag === 3 || tag === 4 || tag === 9) reader.varint()
      else if (tag === 5) skipCompactPointer(reader)
      else if (tag === 6) tables.delete(tableOf(reader))
      else if (tag === 7) addTable(reader, tables)
      else throw new RangeError(`an edit has the unknown field ${tag}`)
    }
  }
  if (logNumber === null) throw new RangeError('it names no journal')
  return { logNumber, tables }
}

function skipCompactPointer(reader: LevelReader): void {
  reader.varint()
  reader.text()
}

/** The number of a table, which follows its level. */
function tableOf(reader: LevelReader): number {
  reader.varint()
  return reader.varint()
}

function addTable(reader: LevelReader, tables: Map<number, TableFile>): void {
  const number = tableOf(reader)
  tables.set(number, { sizeBytes: reader.varint(), smallestKey: reader.text() })
  // The largest key.
  reader.text()
}
