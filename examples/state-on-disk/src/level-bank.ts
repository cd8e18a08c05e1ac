// The bank on LevelDB. The store implements the contract, so only the accounts are left to do.
import type { StateMachine } from 'helios-raft'
import { type Command, execute, type Result } from './bank.js'
import { LevelStore } from './level-store.js'

export class LevelBank implements StateMachine<Command, Result> {
  readonly store = new LevelStore()
  readonly disk = this.store.disk

  readonly apply = (command: Command): Result =>
    execute(command, {
      balance: (name) => this.balance(name),
      setBalance: (name, balance) => {
        if (balance === 0) this.store.delete(name)
        else this.store.put(name, Buffer.from(String(balance)))
      },
    })

  balance(name: string): number {
    return Number(this.store.get(name)?.toString() ?? 0)
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.store.snapshot()
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.store.restore(chunks)
  }
}
