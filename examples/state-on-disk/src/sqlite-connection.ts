// The connection that a state machine writes through. One transaction is always open, and holds the commands since the
// node's last commit. Once that transaction may be lost, every statement fails.
import { DatabaseSync, type StatementSync } from 'node:sqlite'

export type Value = null | number | string | Uint8Array
export type Row = Record<string, unknown>

export interface ConnectionContext {
  /** Returns the time for `CURRENT_TIMESTAMP`, `CURRENT_DATE` and `CURRENT_TIME`, in ms since 1970. */
  readonly now: () => number
  readonly reportCorruption: (error: unknown) => void
}

/** Makes each commit survive a power cut. `fullfsync` is for macOS. */
export const SYNC_EACH_COMMIT: string = 'PRAGMA synchronous = FULL; PRAGMA fullfsync = ON'

const SETUP: string = [
  'PRAGMA journal_mode = WAL', // so that a snapshot's reader doesn't block commits
  'PRAGMA journal_size_limit = 67108864', // shrinks the WAL after a long snapshot
  SYNC_EACH_COMMIT,
  'CREATE TABLE IF NOT EXISTS receipts (at INTEGER PRIMARY KEY, receipt BLOB NOT NULL)',
  'BEGIN',
].join(';')
/** The cache of prepared statements is emptied at this size. */
const MAX_STATEMENTS: number = 1_000
const SQLITE_ERROR: number = 1
const SQLITE_CORRUPT: number = 11
const SQLITE_CONSTRAINT: number = 19
const SQLITE_MISMATCH: number = 20

export class SqliteConnection {
  readonly path: string
  readonly #db: DatabaseSync
  readonly #context: ConnectionContext
  readonly #statements: Map<string, StatementSync> = new Map()
  /** The error that may have ended the transaction. */
  #failure: unknown

  constructor(path: string, context: ConnectionContext) {
    this.path = path
    this.#context = context
    this.#db = new DatabaseSync(path)
    try {
      this.#db.exec(SETUP)
      replaceClock(this.#db, context.now)
    } catch (error) {
      this.#db.close()
      throw error
    }
  }

  /** Runs one statement, and returns its rows. */
  query(sql: string, ...values: Value[]): Row[] {
    return this.#guarded(() => {
      if (this.#statements.size >= MAX_STATEMENTS) this.#statements.clear()
      const statement = this.#statements.get(sql) ?? prepareOne(this.#db, sql)
      this.#statements.set(sql, statement)
      return statement.all(...values)
    })
  }

  /** Runs a script that may change the schema. */
  exec(script: string): void {
    // A prepared `SELECT *` would return the former number of columns once more.
    this.#statements.clear()
    this.#guarded(() => this.#db.exec(script))
  }

  /** Runs `change`. If it violates a constraint, undoes all its statements and returns false. */
  attempt(change: () => void): boolean {
    let isApplied = true
    this.query('SAVEPOINT attempt')
    try {
      change()
    } catch (error) {
      // Another error, such as a full disk, may occur on this node alone, so it must not become a result.
      if (!isBadValue(resultCodeOf(error))) throw error
      this.query('ROLLBACK TO attempt')
      isApplied = false
    }
    this.query('RELEASE attempt')
    return isApplied
  }

  /** Rolls back the open transaction, and closes the file. */
  close(): void {
    this.#db.close()
  }

  /**
   * After an error such as a full disk, even in a SELECT, SQLite may have rolled back the open transaction, and with it
   * the effects of acknowledged commands. So this method fails every later statement too. That stops the node, which
   * applies those commands again when it restarts.
   */
  #guarded<Result>(run: () => Result): Result {
    if (this.#failure !== undefined) {
      throw new Error(`SQLite failed earlier (${this.#failure}): restart the node`, { cause: this.#failure })
    }
    try {
      return run()
    } catch (error) {
      const code = resultCodeOf(error)
      // An invalid argument has no code. It never reaches SQLite, and must not stop the node.
      if (code === undefined) throw error
      const isBadStatement = code === SQLITE_ERROR || isBadValue(code)
      if (!isBadStatement || !this.#db.isTransaction) this.#failure = error
      // Report corruption explicitly, because errors reach the node only from `apply`, not from a query.
      if (code === SQLITE_CORRUPT) this.#context.reportCorruption(error)
      throw error
    }
  }
}

/** SQLite itself would silently ignore everything after the first statement. */
function prepareOne(db: DatabaseSync, sql: string): StatementSync {
  const statement = db.prepare(sql)
  const rest = sql.slice(statement.sourceSQL.length).replace(/--.*|\/\*[^]*?\*\/|[;\s]/g, '')
  if (rest !== '') throw new Error('query takes one statement: call it once for each')
  return statement
}

/** SQLite evaluates these three keywords by calling the functions of the same name, also in a column's default. */
function replaceClock(db: DatabaseSync, now: () => number): void {
  const date = (): string => new Date(now()).toISOString().slice(0, 10)
  const time = (): string => new Date(now()).toISOString().slice(11, 19)
  db.function('current_date', date)
  db.function('current_time', time)
  db.function('current_timestamp', () => `${date()} ${time()}`)
}

/** Returns SQLite's primary result code; undefined for an error that doesn't come from SQLite. */
function resultCodeOf(error: unknown): number | undefined {
  const { errcode } = error as { errcode?: number }
  return errcode === undefined ? undefined : errcode & 0xff
}

/** Whether SQLite refused a value, which it does alike on every node. */
function isBadValue(code: number | undefined): boolean {
  return code === SQLITE_CONSTRAINT || code === SQLITE_MISMATCH
}
