// A state machine on a SQLite file of any schema. A subclass supplies the schema and `execute`; this class handles
// commits, snapshots and migrations.
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { ApplyContext, StateCommit, StateDisk, StateMachine, StateOpenContext } from 'helios-raft'
import { type Row, SqliteConnection, type Value } from './sqlite-connection.js'
import { removeFiles, replaceDatabase } from './sqlite-files.js'
import { encodeSnapshot, type LegacyLoader, loadSnapshot } from './sqlite-snapshot.js'

export interface SqliteStateOptions {
  /** The name of the database in the state's folder. */
  readonly fileName: string
  /**
   * One SQL script for each version of the state machine; the first creates the schema. Only ever append to this list.
   * The table `receipts` and `PRAGMA user_version` are reserved.
   */
  readonly migrations: readonly [string, ...string[]]
  /** Reads snapshots from before the program used this class. @defaultValue they are refused */
  readonly legacyLoader?: LegacyLoader
}

const BEFORE_FIRST_ENTRY: ApplyContext = { index: 0, term: 0, timestamp: 0, version: 1 }

export abstract class SqliteState<Command, Result> implements StateMachine<Command, Result> {
  readonly version: number
  readonly #options: SqliteStateOptions
  /** The connections of the snapshots in progress. */
  readonly #readers: Set<DatabaseSync> = new Set()
  /** Between a restore and the next commit, this is connected to the restored file instead of `#path`. */
  #connection: SqliteConnection | undefined
  #path: string = ''
  #restoreCount: number = 0
  /** The log time of the command that is being applied. */
  #timestamp: number | undefined
  #reportCorruption: StateOpenContext['reportCorruption'] | undefined

  constructor(options: SqliteStateOptions) {
    if (options.migrations.slice(1).some((script) => /\bPRAGMA\s+foreign_keys\b/i.test(script))) {
      throw new Error(
        'a migration runs in a transaction, where PRAGMA foreign_keys has no effect, so DROP TABLE would delete or change ' +
          'the rows that refer to that table: use ALTER TABLE, or rebuild the referring tables too and drop them first',
      )
    }
    this.#options = options
    this.version = options.migrations.length
  }

  readonly disk: StateDisk = {
    open: (context) => this.#open(context),
    commit: (commit) => this.#commit(commit),
    close: () => this.#close(),
  }

  readonly apply = (command: Command, context: ApplyContext = BEFORE_FIRST_ENTRY): Result =>
    this.#atLogTime(context, () => {
      this.#migrate(context)
      return this.execute(command, context)
    })

  /** The number of migrations that have run. It is below `version` until the first command of that version. */
  schemaVersion(): number {
    return Number(this.query('PRAGMA user_version')[0]?.['user_version'])
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const reader = new DatabaseSync(this.#path, { readOnly: true })
    this.#readers.add(reader)
    try {
      for (const chunk of encodeSnapshot(reader)) {
        yield chunk
        if (!this.#readers.has(reader)) throw new Error('the database was closed during the snapshot')
      }
    } finally {
      if (this.#readers.delete(reader)) reader.close()
    }
  }

  /** Restores into a second file, so that a failure or a crash leaves the old one intact. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const previous = this.#requireConnection()
    this.#restoreCount += 1
    const path = `${this.#path}.restore-${this.#restoreCount}.db`
    let restored: SqliteConnection | undefined
    try {
      await loadSnapshot(path, chunks, this.#options.legacyLoader)
      restored = this.#connect(path)
      for (const { at, receipt } of previous.query('SELECT at, receipt FROM receipts')) {
        restored.query('INSERT INTO receipts VALUES (?, ?)', at as number, receipt as Uint8Array)
      }
    } catch (error) {
      restored?.close()
      removeFiles(path)
      throw error
    }
    this.#close()
    this.#connection = restored
    if (previous.path !== this.#path) removeFiles(previous.path)
  }

  /** Applies one command, synchronously. The rules of `apply` hold: to refuse a command, return a value. */
  protected abstract execute(command: Command, context: ApplyContext): Result

  /** Runs one statement, and returns its rows. It sees every applied command. Only `execute` may write. */
  protected query(sql: string, ...values: Value[]): Row[] {
    return this.#requireConnection().query(sql, ...values)
  }

  /** Runs `change`. If it violates a constraint, undoes all its statements and returns false. */
  protected attempt(change: () => void): boolean {
    return this.#requireConnection().attempt(change)
  }

  #open({ folder, reportCorruption }: StateOpenContext): Uint8Array[] {
    if (folder === undefined) throw new Error('this state needs a storage with a directory, such as walStorage')
    this.#reportCorruption = reportCorruption
    this.#path = join(folder, this.#options.fileName)
    removeFiles(`${this.#path}.restore-`)
    this.#connection = this.#connect(this.#path)
    this.#atLogTime(BEFORE_FIRST_ENTRY, () => this.#migrate(BEFORE_FIRST_ENTRY))
    // A snapshot before the first command must have the schema too.
    this.query('COMMIT')
    this.query('BEGIN')
    return this.query('SELECT receipt FROM receipts').map(({ receipt }) => receipt as Uint8Array)
  }

  #commit({ index, receipt, keepAfter }: StateCommit): void {
    this.query('DELETE FROM receipts WHERE at <= ?', keepAfter)
    this.query('INSERT INTO receipts VALUES (?, ?)', index, receipt)
    this.query('COMMIT')
    this.query('BEGIN')
    const { path } = this.#requireConnection()
    if (path === this.#path) return
    this.#close()
    replaceDatabase({ from: path, to: this.#path })
    this.#connection = this.#connect(this.#path)
  }

  #close(): void {
    // Readers first, because the last connection removes the WAL only if it can write.
    for (const reader of this.#readers) reader.close()
    this.#readers.clear()
    this.#connection?.close()
    this.#connection = undefined
  }

  /** Migrates by the entry's version, so that every node does so at the same index, whenever it was deployed. */
  #migrate({ version = 1 }: ApplyContext): void {
    const scripts = this.#options.migrations.slice(this.schemaVersion(), version)
    for (const script of scripts) this.#requireConnection().exec(script)
    if (scripts.length > 0) this.#requireConnection().exec(`PRAGMA user_version = ${version}`)
  }

  #atLogTime<Returned>({ timestamp }: ApplyContext, run: () => Returned): Returned {
    this.#timestamp = timestamp
    try {
      return run()
    } finally {
      this.#timestamp = undefined
    }
  }

  #connect(path: string): SqliteConnection {
    return new SqliteConnection(path, {
      now: () => this.#timestamp ?? Date.now(),
      reportCorruption: (error) => this.#reportCorruption?.(error),
    })
  }

  #requireConnection(): SqliteConnection {
    if (this.#connection === undefined) throw new Error('the database is not open: start its node first')
    return this.#connection
  }
}
