// The bank on LevelDB. LevelState handles commits and snapshots, so this file only reads and writes accounts.
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import { type Command, execute, type Result } from './bank.js'

export class LevelBank extends LevelState<Command, Result> {
  protected override execute(command: Command, transaction: LevelTransaction): Result {
    const accounts = transaction.database<string, number>('accounts', { valueEncoding: 'json' })
    return execute(command, {
      balance: (name) => accounts.get(name) ?? 0,
      setBalance: (name, balance) => (balance === 0 ? accounts.del(name) : accounts.put(name, balance)),
    })
  }

  balance(name: string): number {
    return this.database<string, number>('accounts', { valueEncoding: 'json' }).get(name) ?? 0
  }
}
