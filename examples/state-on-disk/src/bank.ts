// The commands and rules of a bank, whichever database holds its accounts.

export type Command =
  | { readonly type: 'deposit'; readonly to: string; readonly amount: number }
  | { readonly type: 'transfer'; readonly from: string; readonly to: string; readonly amount: number }

/** A command's result: the receiving account's new balance, or the reason why the command was refused. */
export type Result = { readonly balance: number } | { readonly refused: string }

export interface Accounts {
  /** Returns an account's balance; 0 for an unknown account. */
  balance(name: string): number
  setBalance(name: string, balance: number): void
}

/**
 * Applies a command. Validates before changing anything, and returns a refusal instead of throwing, which would stop
 * every node.
 */
export function execute(command: Command, accounts: Accounts): Result {
  const { to, amount } = command
  if (!Number.isSafeInteger(amount) || amount <= 0) return { refused: 'invalid amount' }
  if (!isName(to)) return { refused: 'invalid receiver' }
  const balance = accounts.balance(to) + amount
  if (!Number.isSafeInteger(balance)) return { refused: 'balance too high' }
  if (command.type === 'transfer') {
    if (!isName(command.from) || command.from === to) return { refused: 'invalid sender' }
    const rest = accounts.balance(command.from) - amount
    if (rest < 0) return { refused: 'insufficient funds' }
    accounts.setBalance(command.from, rest)
  }
  accounts.setBalance(to, balance)
  return { balance }
}

function isName(name: unknown): boolean {
  return typeof name === 'string' && /^[\w.-]{1,64}$/.test(name)
}
