// The bank on SQLite, for Node 22.13 or newer. One transaction is always open, and only `disk.commit` commits it.
import { join } from 'node:path'
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import type { StateDisk, StateMachine, StateOpenContext } from 'helios-raft'
import { type Command, execute, type Result } from './bank.js'
import { decodeRecords, encodeRecords } from './records.js'

const ACCOUNTS = '(name TEXT PRIMARY KEY, balance INTEGER NOT NULL) WITHOUT ROWID'
const SETUP = [
  'PRAGMA journal_mode = WAL', // so that a snapshot's reader doesn't block commits
  'PRAGMA journal_size_limit = 67108864', // shrinks the WAL after a restore
  'PRAGMA synchronous = FULL', // anything less doesn't sync each commit
  'PRAGMA fullfsync = ON', // for macOS
  `CREATE TABLE IF NOT EXISTS accounts ${ACCOUNTS}`,
  'CREATE TABLE IF NOT EXISTS receipts (at INTEGER PRIMARY KEY, receipt BLOB NOT NULL)',
  'BEGIN',
].join(';')
const SQLITE_CORRUPT = 11

export class SqliteBank implements StateMachine<Command, Result> {
  #db: DatabaseSync | undefined
  #path = ''
  /** SQLite's first error since `open`. */
  #failure: unknown
  #reportCorruption: StateOpenContext['reportCorruption'] | undefined
  readonly #statements = new Map<string, StatementSync>()

  readonly disk: StateDisk = {
    open: ({ folder, reportCorruption }) => {
      if (folder === undefined) throw new Error('the bank needs a storage with a directory, such as walStorage')
      this.#reportCorruption = reportCorruption
      this.#failure = undefined
      this.#path = join(folder, 'bank.db')
      this.#db = new DatabaseSync(this.#path)
      this.#db.exec(SETUP)
      const rows = this.#query('SELECT receipt FROM receipts')
      return rows.map(({ receipt }) => receipt as Uint8Array)
    },
    commit: ({ index, receipt, keepAfter }) => {
      this.#query('DELETE FROM receipts WHERE at <= ?', keepAfter)
      this.#query('INSERT INTO receipts VALUES (?, ?)', index, receipt)
      this.#query('COMMIT')
      this.#query('BEGIN')
    },
    close: () => {
      this.#statements.clear()
      this.#db?.close() // rolls back
      this.#db = undefined
    },
  }

  readonly apply = (command: Command): Result =>
    execute(command, {
      balance: (name) => this.balance(name),
      setBalance: (name, balance) => this.#query('REPLACE INTO accounts VALUES (?, ?)', name, balance),
    })

  balance(name: string): number {
    return Number(this.#query('SELECT balance FROM accounts WHERE name = ?', name)[0]?.['balance'] ?? 0)
  }

  /**
   * Reads through a second connection, whose transaction keeps returning the data as of its first read, despite later
   * commits.
   */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const reader = new DatabaseSync(this.#path, { readOnly: true })
    try {
      reader.exec('BEGIN')
      const page = reader.prepare('SELECT name, balance FROM accounts WHERE name > ? ORDER BY name LIMIT 2000')
      for (let rows = page.all(''); rows.length > 0; rows = page.all(String(rows.at(-1)?.['name']))) {
        yield encodeRecords(rows.map(({ name, balance }) => [Buffer.from(String(name)), Buffer.from(String(balance))]))
      }
    } finally {
      reader.close()
    }
  }

  /**
   * Restores into a second table within the open transaction, so that a failure or a crash leaves the old accounts
   * intact.
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#query('DROP TABLE IF EXISTS incoming')
    this.#query(`CREATE TABLE incoming ${ACCOUNTS}`)
    for await (const [name, balance] of decodeRecords(chunks)) {
      this.#query('INSERT INTO incoming VALUES (?, ?)', name.toString(), Number(balance.toString()))
    }
    this.#query('DROP TABLE accounts')
    this.#query('ALTER TABLE incoming RENAME TO accounts')
  }

  /**
   * Runs a statement. After an error such as a full disk, even in a SELECT, SQLite may have rolled back the open
   * transaction, and with it the effects of acknowledged commands. So this method fails every later statement too. That
   * stops the node, which applies those commands again when it restarts.
   */
  #query(text: string, ...values: (string | number | Uint8Array)[]): Record<string, unknown>[] {
    if (this.#db === undefined) throw new Error('the bank is not open: start its node first')
    if (this.#failure !== undefined) {
      throw new Error(`SQLite failed earlier (${this.#failure}): restart the bank's node`, { cause: this.#failure })
    }
    try {
      const statement = this.#statements.get(text) ?? this.#db.prepare(text)
      this.#statements.set(text, statement)
      return statement.all(...values)
    } catch (error) {
      // An invalid argument has no `errcode`. It never reaches SQLite, and must not stop the node.
      const { errcode } = error as { errcode?: number }
      if (errcode === undefined) throw error
      this.#failure = error
      // Report corruption explicitly, because errors reach the node only from `apply`, not from a query.
      if ((errcode & 0xff) === SQLITE_CORRUPT) this.#reportCorruption?.(error)
      throw error
    }
  }
}
