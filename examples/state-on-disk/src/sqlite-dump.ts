// Reads a SQLite database of any schema as the statements that rebuild it, as the shell's `.dump` does. Unlike a copy
// of the file, a dump doesn't depend on the layout of the pages, and omits this node's receipts.
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import type { Value } from './sqlite-connection.js'

/** A statement to run once for each row of parameters, or just once if `rows` is null. */
export interface DumpStatement {
  readonly sql: string
  readonly rows: readonly (readonly Value[])[] | null
}

/** A batch of rows ends at about this size, so that the event loop runs in between. */
const BATCH_BYTES: number = 64 * 1024
const NUMBER_BYTES: number = 8
const ROWID_NAMES: readonly string[] = ['rowid', '_rowid_', 'oid']

/** Omits what SQLite creates by itself: its own tables and indexes, and the shadow tables of a virtual table. */
const SELECT_SCHEMA: string = `
  SELECT type, sql FROM sqlite_schema
  WHERE name != 'receipts' AND name NOT GLOB 'sqlite_*'
    AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')
  ORDER BY rowid`
const SELECT_TABLES: string = `
  SELECT name FROM pragma_table_list
  WHERE schema = 'main' AND type IN ('table', 'shadow') AND name != 'receipts' AND name NOT GLOB 'sqlite_*'
  ORDER BY name`

/** Dumps the database. Call it within a transaction, so that all tables are read as of the same commit. */
export function* dump(db: DatabaseSync): Generator<DumpStatement> {
  const [header] = db.prepare('PRAGMA user_version').all()
  yield { sql: `PRAGMA user_version = ${Number(header?.['user_version'])}`, rows: null }

  // Indexes precede the rows, because indexing a full table would block the event loop.
  const schema = db.prepare(SELECT_SCHEMA).all()
  for (const { type, sql } of schema) {
    if (type !== 'trigger') yield { sql: String(sql), rows: null }
  }
  for (const { name } of db.prepare(SELECT_TABLES).all()) yield* dumpTable(db, String(name))
  if (hasAutoincrementCounters(db)) yield* dumpTable(db, 'sqlite_sequence')

  // Triggers follow the rows, which already include their effects.
  for (const { type, sql } of schema) {
    if (type === 'trigger') yield { sql: String(sql), rows: null }
  }
}

function* dumpTable(db: DatabaseSync, name: string): Generator<DumpStatement> {
  const table = quoted(name)
  const columns = columnsOf(db, name).map(quoted)
  const encodedColumns = columns.map((column, at) => `${encoded(column)} AS column${at + 1}`)
  const decodedColumns = columns.map((_, at) => decoded(`column${at + 1}`))
  const parameters = columns.map(() => '?')
  const select = db.prepare(`SELECT ${encodedColumns.join()} FROM ${table} NOT INDEXED`)
  const insert = `INSERT INTO ${table} (${columns.join()}) SELECT ${decodedColumns.join()} FROM (VALUES (${parameters.join()}))`

  // Shadow tables and sqlite_sequence already have rows when their turn comes.
  yield { sql: `DELETE FROM ${table}`, rows: null }
  for (const rows of batchesOf(select)) yield { sql: insert, rows }
}

/** Returns the columns that aren't generated. The rowid is among them, because queries and later inserts depend on it. */
function columnsOf(db: DatabaseSync, table: string): string[] {
  const columns = db.prepare('SELECT name, hidden FROM pragma_table_xinfo(?)').all(table)
  const storedNames = columns.filter(({ hidden }) => hidden === 0).map(({ name }) => String(name))
  const takenNames = columns.map(({ name }) => String(name).toLowerCase())
  const rowid = ROWID_NAMES.find((name) => !takenNames.includes(name))
  const isWithoutRowid = db.prepare('SELECT 1 FROM pragma_table_list(?) WHERE wr').all(table).length > 0
  return isWithoutRowid || rowid === undefined ? storedNames : [rowid, ...storedNames]
}

function* batchesOf(select: StatementSync): Generator<Value[][]> {
  let batch: Value[][] = []
  let sizeBytes = 0
  for (const row of select.iterate()) {
    const values = Object.values(row) as Value[]
    batch.push(values)
    for (const value of values) sizeBytes += value instanceof Uint8Array ? value.length : NUMBER_BYTES
    if (sizeBytes < BATCH_BYTES) continue
    yield batch
    batch = []
    sizeBytes = 0
  }
  if (batch.length > 0) yield batch
}

function hasAutoincrementCounters(db: DatabaseSync): boolean {
  const hasTable = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'").all().length > 0
  return hasTable && db.prepare('SELECT 1 FROM sqlite_sequence').all().length > 0
}

/**
 * Returns SQL for a form of the value that passes through JavaScript unchanged, as a 64-bit integer or a text with
 * invalid UTF-8 would not. An integer becomes its digits. A text or a blob becomes bytes, after a letter for its type.
 */
function encoded(column: string): string {
  return `CASE typeof(${column})
    WHEN 'integer' THEN CAST(${column} AS TEXT)
    WHEN 'text' THEN CAST('t' || ${column} AS BLOB)
    WHEN 'blob' THEN CAST('b' || ${column} AS BLOB)
    ELSE ${column} END`
}

/** Returns SQL that reverses `encoded`. */
function decoded(column: string): string {
  return `CASE
    WHEN typeof(${column}) = 'text' THEN CAST(${column} AS INTEGER)
    WHEN typeof(${column}) != 'blob' THEN ${column}
    WHEN substr(${column}, 1, 1) = CAST('t' AS BLOB) THEN CAST(substr(${column}, 2) AS TEXT)
    ELSE substr(${column}, 2) END`
}

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}
