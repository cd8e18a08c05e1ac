// The rules of the ledger. Every node applies the same commands in the same order, so a transfer needs no lock.
import type { ApplyContext } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'

export interface Transfer {
  readonly type: 'transfer'
  /** The transfer's id, chosen by the caller. Repeating a transfer with the same id returns the original result. */
  readonly id: string
  readonly from: string
  readonly to: string
  readonly cents: number
}

export type Command = { readonly type: 'open'; readonly account: string; readonly overdraftCents: number } | Transfer
export type Result = 'done' | 'account exists' | 'no such account' | 'insufficient funds'

/** An account, as stored under its name in the database `accounts`. */
export interface Account {
  readonly balanceCents: number
  readonly overdraftCents: number
  readonly entryCount: number
}

/** A value of the database `entries`: one side of a transfer. */
export interface Entry {
  readonly account: string
  /** The entry's position in its account, starting at 1. */
  readonly number: number
  readonly transferId: string
  /** The amount in cents; negative if money left the account. */
  readonly cents: number
  readonly balanceCents: number
  readonly timestamp: number
}

export const AS_JSON = { valueEncoding: 'json' } as const

/** Returns an entry's key. The number is zero-padded, so that an account's entries sort in order. */
export function entryKey(account: string, number: number): string {
  return `${account}/${String(number).padStart(16, '0')}`
}

export class Ledger extends LevelState<Command, Result> {
  /** Rejects a malformed command before it reaches the log. */
  protected override validate(command: Command): void {
    const isOpen = command.type === 'open'
    for (const name of isOpen ? [command.account] : [command.from, command.to]) {
      if (typeof name !== 'string' || !/^[a-z]+$/.test(name)) {
        throw new Error(`'${name}' is no account name: use a to z`)
      }
    }
    const cents = isOpen ? command.overdraftCents : command.cents
    if (!Number.isSafeInteger(cents) || cents < 0) throw new Error(`${cents} is no amount: use whole cents, 0 or more`)
    if (isOpen) return
    if (typeof command.id !== 'string') throw new Error('a transfer needs an id')
    if (command.from === command.to) throw new Error('a transfer needs two different accounts')
  }

  /** Applies a command. An invalid command gets a refusal as its result, because throwing would stop every node. */
  protected override execute(command: Command, transaction: LevelTransaction, { timestamp }: ApplyContext): Result {
    if (command.type === 'open') {
      const accounts = transaction.database<string, Account>('accounts', AS_JSON)
      if (accounts.get(command.account) !== undefined) return 'account exists'
      accounts.put(command.account, { balanceCents: 0, overdraftCents: command.overdraftCents, entryCount: 0 })
      return 'done'
    }
    // Return the stored result of a known transfer id, so that a transfer is applied only once even if the caller
    // retries it through another process.
    const results = transaction.database<string, Result>('transfers')
    const result = results.get(command.id) ?? transfer(command, transaction, timestamp)
    results.put(command.id, result)
    return result
  }
}

function transfer({ id, from, to, cents }: Transfer, transaction: LevelTransaction, timestamp: number): Result {
  const accounts = transaction.database<string, Account>('accounts', AS_JSON)
  const entries = transaction.database<string, Entry>('entries', AS_JSON)
  const payer = accounts.get(from)
  const payee = accounts.get(to)
  if (payer === undefined || payee === undefined) return 'no such account'
  if (payer.balanceCents + payer.overdraftCents < cents) return 'insufficient funds'

  const book = (account: string, before: Account, change: number): void => {
    const number = before.entryCount + 1
    const balanceCents = before.balanceCents + change
    accounts.put(account, { ...before, balanceCents, entryCount: number })
    entries.put(entryKey(account, number), { account, number, transferId: id, cents: change, balanceCents, timestamp })
  }
  book(from, payer, -cents)
  book(to, payee, cents)
  return 'done'
}
