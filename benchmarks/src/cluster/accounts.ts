// A small state from `createStateMachine`. Each command deposits into one account, and returns that account.
import type { StateMachine } from 'helios-raft'
import type { Library } from './library.js'

const ACCOUNT_COUNT = 100

interface Account {
  readonly id: number
  readonly owner: string
  cents: number
  depositCount: number
  changedAt: number
}

export function createAccounts({ createStateMachine }: Library): StateMachine<Uint8Array, Account> {
  return createStateMachine({
    initialState: { accounts: new Map<number, Account>() },
    apply({ accounts }, command: Uint8Array, { timestamp }) {
      const id = (command[0] ?? 0) % ACCOUNT_COUNT
      const account = accounts.get(id) ?? { id, owner: `owner ${id}`, cents: 0, depositCount: 0, changedAt: 0 }
      accounts.set(id, account)
      account.cents += command[1] ?? 0
      account.depositCount += 1
      account.changedAt = timestamp
      return account
    },
  })
}
