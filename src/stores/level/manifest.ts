// Parses LevelDB's manifest, which lists the database's current tables and journals. LevelDB mistakes an unreadable
// last edit for a torn write, and then doesn't notice if the files that the edit named are missing.
//
// The file grows by about 150 KiB per GiB of entries until the next open, which needs several times its size in memory.
import { LevelReader } from './binary-reader.js'

/** The database as the manifest describes it. */
export interface Manifest {
  /** Number of the oldest journal not yet flushed to tables. 0 for a database that was never opened. */
  readonly logNumber: number
  /** The highest sequence number that LevelDB had given to an operation when the manifest was last updated. */
  readonly lastSequence: number
  /** The live tables, keyed by file number. */
  readonly tables: ReadonlyMap<number, TableFile>
}

export interface TableFile {
  readonly level: number
  readonly sizeBytes: number
  readonly smallestKey: Uint8Array
  readonly largestKey: Uint8Array
}

/** Replays a manifest's edits in order. Its methods throw a RangeError for an invalid manifest. */
export class ManifestReader {
  readonly #tables = new Map<number, TableFile>()
  #logNumber: number | null = null
  #lastSequence = 0

  apply(edits: readonly (readonly Uint8Array[])[]): void {
    for (const fragments of edits) {
      const reader = new LevelReader(fragments.length === 1 ? (fragments[0] as Uint8Array) : Buffer.concat(fragments))
      while (!reader.isAtEnd) {
        const tag = reader.varint()
        if (tag === 1) reader.text()
        else if (tag === 2) this.#logNumber = reader.varint()
        else if (tag === 4) this.#lastSequence = reader.varint()
        else if (tag === 3 || tag === 9) reader.varint()
        else if (tag === 5) skipCompactPointer(reader)
        else if (tag === 6) this.#tables.delete(tableOf(reader))
        else if (tag === 7) addTable(reader, this.#tables)
        else throw new RangeError(`an edit has the unknown field ${tag}`)
      }
    }
  }

  finish(): Manifest {
    if (this.#logNumber === null) throw new RangeError('it names no journal')
    return { logNumber: this.#logNumber, lastSequence: this.#lastSequence, tables: this.#tables }
  }
}

function skipCompactPointer(reader: LevelReader): void {
  reader.varint()
  reader.text()
}

/** Reads a table's file number, skipping the level that precedes it. */
function tableOf(reader: LevelReader): number {
  reader.varint()
  return reader.varint()
}

function addTable(reader: LevelReader, tables: Map<number, TableFile>): void {
  const level = reader.varint()
  const number = reader.varint()
  // Copy the keys, or each live table would keep a piece of the manifest in memory.
  const key = (): Uint8Array => new Uint8Array(reader.text())
  tables.set(number, { level, sizeBytes: reader.varint(), smallestKey: key(), largestKey: key() })
}
