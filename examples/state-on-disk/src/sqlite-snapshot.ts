// The snapshot of a SQLite database: a header, and then one record for each statement of its dump.
import { DatabaseSync } from 'node:sqlite'
import { msgpackCodec } from 'helios-raft'
import { decodeRecords, encodeRecords } from './records.js'
import { SYNC_EACH_COMMIT } from './sqlite-connection.js'
import { dump, type DumpStatement } from './sqlite-dump.js'

/** Creates the tables for a snapshot that has no header, and returns a function that inserts one of its records. */
export type LegacyLoader = (db: DatabaseSync) => RecordLoader
export type RecordLoader = (record: readonly [key: Buffer, value: Buffer]) => void

const HEADER_KEY: Buffer = Buffer.from('sqlite dump')
const FORMAT: Buffer = Buffer.from('format 1')
/** SQLite's defensive mode would forbid writing the shadow tables of a virtual table. */
const LOAD_OPTIONS: { readOnly: boolean; defensive: boolean } = { readOnly: false, defensive: false }

/** Streams the last commit. The reader's transaction keeps returning that data, despite later commits. */
export function* encodeSnapshot(reader: DatabaseSync): Generator<Uint8Array> {
  // BEGIN alone takes effect only at the first read.
  reader.exec('BEGIN; SELECT count(*) FROM sqlite_schema')
  yield encodeRecords([[HEADER_KEY, FORMAT]])
  for (const { sql, rows } of dump(reader)) yield encodeRecords([[Buffer.from(sql), msgpackCodec.encode(rows)]])
}

/** Builds a new database at `path` from a snapshot. The file is synced and closed on return. */
export async function loadSnapshot(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  legacyLoader: LegacyLoader = refuseLegacySnapshot,
): Promise<void> {
  const db = new DatabaseSync(path, LOAD_OPTIONS)
  try {
    // A row may arrive before the row that it refers to, and a check against the clock may no longer hold.
    db.exec(`${SYNC_EACH_COMMIT}; PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON; BEGIN`)
    let loadRecord: RecordLoader | undefined
    for await (const record of decodeRecords(chunks)) {
      const [key, value] = record
      if (loadRecord === undefined && key.equals(HEADER_KEY)) {
        if (!value.equals(FORMAT)) throw new Error(`the snapshot has ${value.toString()}: run a newer program`)
        loadRecord = dumpLoader(db)
      } else {
        loadRecord ??= legacyLoader(db)
        loadRecord(record)
      }
    }
    // An empty snapshot has no header either, and still needs its tables.
    if (loadRecord === undefined) legacyLoader(db)
    db.exec('COMMIT')
  } finally {
    db.close()
  }
}

function dumpLoader(db: DatabaseSync): RecordLoader {
  return ([sql, encodedRows]) => {
    const statement = db.prepare(sql.toString())
    const rows = msgpackCodec.decode(encodedRows) as DumpStatement['rows']
    if (rows === null) statement.all()
    else for (const row of rows) statement.all(...row)
  }
}

function refuseLegacySnapshot(): never {
  throw new Error('the snapshot is not a SQLite dump')
}
