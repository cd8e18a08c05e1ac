// The bank on SQLite.
import type { DatabaseSync } from 'node:sqlite'
import { type Command, execute, type Result } from './bank.js'
import type { RecordLoader } from './sqlite-snapshot.js'
import { SqliteState } from './sqlite-state.js'

const SCHEMA: string =
  'CREATE TABLE IF NOT EXISTS accounts (name TEXT PRIMARY KEY, balance INTEGER NOT NULL) WITHOUT ROWID'

export class SqliteBank extends SqliteState<Command, Result> {
  constructor() {
    super({ fileName: 'bank.db', migrations: [SCHEMA], legacyLoader })
  }

  protected override execute(command: Command): Result {
    return execute(command, {
      balance: (name) => this.balance(name),
      setBalance: (name, balance) => this.query('REPLACE INTO accounts VALUES (?, ?)', name, balance),
    })
  }

  balance(name: string): number {
    return Number(this.query('SELECT balance FROM accounts WHERE name = ?', name)[0]?.['balance'] ?? 0)
  }
}

/** Reads the bank's older snapshots and backups, which have one record for each account. A new program needs none. */
function legacyLoader(db: DatabaseSync): RecordLoader {
  db.exec(`${SCHEMA}; PRAGMA user_version = 1`)
  const insert = db.prepare('INSERT INTO accounts VALUES (?, ?)')
  return ([name, balance]) => void insert.all(name.toString(), Number(balance.toString()))
}
