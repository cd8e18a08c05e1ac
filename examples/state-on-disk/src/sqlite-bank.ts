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
  #reportCorruption: StateOpenContext['reportCorruption'] | undefined
  readonly #statements = new Map<string, StatementSync>()

  readonly disk: StateDisk = {
    open: ({ folder, reportCorruption }) => {
      if (folder === undefined) throw new Error('the bank needs a storage with a directory, such as walStorage')
      this.#reportCorruption = reportCorruption
      this.#path = join(folder, 'bank.db')
      this.#db = new DatabaseSync(this.#path)
      this.#db.exec(SETUP)
      const rows = this.#sql('SELECT receipt FROM receipts').all()
      return rows.map(({ receipt }) => receipt as Uint8Array)
    },
    commit: ({ index, receipt, keepAfter }) => {
      this.#sql('DELETE FROM receipts WHERE at <= ?').run(keepAfter)
      this.#sql('INSERT INTO receipts VALUES (?, ?)').run(index, receipt)
      this.#db?.exec('COMMIT; BEGIN')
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
      setBalance: (name, balance) => this.#sql('REPLACE INTO accounts VALUES (?, ?)').run(name, balance),
    })

  balance(name: string): number {
    try {
      return Number(this.#sql('SELECT balance FROM accounts WHERE name = ?').get(name)?.['balance'] ?? 0)
    } catch (error) {
      // The node sees the errors of `apply`, but not those of a query.
      if ((((error as { errcode?: number }).errcode ?? 0) & 0xff) === SQLITE_CORRUPT) this.#reportCorruption?.(error)
      throw error
    }
  }

  /** A second connection keeps seeing the commit at which its transaction first read. */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const reader = new DatabaseSync(this.#path, { readOnly: true })
    try {
      reader.exec('BEGIN')
      const page = reader.prepare('SELECT name, balance FROM accounts WHERE name > ? ORDER BY name LIMIT 2000')
      for (let rows = page.all(''); rows.length > 0; rows = page.all(String(rows.at(-1)?.['name'])))
        yield encodeRecords(rows.map(({ name, balance }) => [Buffer.from(String(name)), Buffer.from(String(balance))]))
    } finally {
      reader.close()
    }
  }

  /** Fills a second table within the open transaction, so a failure or a crash leaves the old accounts. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#sql('DROP TABLE IF EXISTS incoming').run()
    this.#sql(`CREATE TABLE incoming ${ACCOUNTS}`).run()
    for await (const [name, balance] of decodeRecords(chunks))
      this.#sql('INSERT INTO incoming VALUES (?, ?)').run(name.toString(), Number(balance.toString()))
    this.#sql('DROP TABLE accounts').run()
    this.#sql('ALTER TABLE incoming RENAME TO accounts').run()
  }

  #sql(text: string): StatementSync {
    if (this.#db === undefined) throw new Error('the bank is not open: start its node first')
    const statement = this.#statements.get(text) ?? this.#db.prepare(text)
    this.#statements.set(text, statement)
    return statement
  }
}
