// The state machine of the `transactions` profile: a bank whose transactions are impure, and whose code and initial
// state differ at each start. Every change adds a line to a journal, and every answer names the journal's length. So the
// final state shows the one order against which all answers are checked.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import { createStateMachine } from '../../../../dist/transactions/create-state-machine.js'
import type { TransactionStateMachine } from '../../../../dist/transactions/types.js'

export const ACCOUNTS = ['ann', 'bob', 'eve'] as const
/** Each release has the first few of these: a top-level field, and a transaction of that name that counts in it. */
export const STAMPS = ['red', 'green', 'blue'] as const
/** The versions of a bank with `apply`: transactions run since the second, and each later one has a migration. */
const SINCE = 2
export const NEWEST_VERSION = 8
/** What a migration adds to each account. */
export const MIGRATION_CENTS = 7

export type AccountName = (typeof ACCOUNTS)[number]
type Stamp = (typeof STAMPS)[number]
export type TransactionName = 'transfer' | 'inquire' | Stamp

/** The input of every transaction and command. The retries of an operation share it. */
export interface Input {
  readonly operation: number
  readonly from: AccountName
  readonly to: AccountName
  readonly cents: number
}

export interface Account {
  cents: number
  /** Counts the transfers from the account. No answer of a transaction depends on it, so a wrong one can't spread. */
  debitCount: number
}

export interface JournalLine {
  /** Null for a migration. */
  readonly operation: number | null
  /** Differs each time that a transaction runs. */
  readonly run: string
  readonly fee: number
}

export interface BankState extends Partial<Record<Stamp, { readonly initial: number; count: number }>> {
  /** `motto` is never changed, so only a comparison can notice a wrong one. */
  readonly books: { readonly openingCents: number; motto: string; readonly accounts: Map<AccountName, Account> }
  readonly journal: JournalLine[]
}

/** What a transaction returns, or puts into its error: what it has drawn, and the state that it has found. */
export interface Answer {
  readonly operation: number
  readonly run: string
  readonly fee: number
  /** The length of the journal. */
  readonly position: number
  /** The balance of the account `from`. */
  readonly cents: number
}

type Transaction = (state: BankState, input: Input) => Answer
export type Bank = Pick<TransactionStateMachine<BankState, Record<string, Transaction>>, 'state' | 'through'> &
  StateMachine<unknown, unknown>

export interface BankOptions {
  /** Whether the bank also takes deposits as commands, and has migrations. Then its initial values must not change. */
  readonly apply: 'none' | 'synchronous' | 'asynchronous'
  readonly idempotencyKeys: { readonly ttlMs: number; readonly maxBytes: number }
}

/** Matches the `run` of each transaction in the text of a batch. */
export const RUN_PATTERN = /run-[0-9a-z]+/g

const MAX_APPLY_MS = 3

/** Creates a bank of a random release, which may be older or newer than the one that the process ran before. */
export function createBank(host: MachineHost, name: string, { apply, idempotencyKeys }: BankOptions): Bank {
  const random = host.random.fork(name)
  const stamps = STAMPS.slice(0, random.integer(0, STAMPS.length))
  const transactions = transactionsOf(stamps, random)
  if (apply === 'none') {
    const initialState = initialStateOf(stamps, () => random.integer(50, 400))
    return createStateMachine({ initialState, transactions, idempotencyKeys }) as Bank
  }
  const versions = Array.from({ length: NEWEST_VERSION - SINCE }, (_, at) => SINCE + at + 1)
  return createStateMachine({
    initialState: initialStateOf(stamps, () => 100),
    transactions,
    idempotencyKeys,
    apply: (state: BankState, input: Input): Answer | Promise<Answer> =>
      apply === 'synchronous'
        ? deposit(state, input)
        : host.wait(random.between(0, MAX_APPLY_MS)).then(() => deposit(state, input)),
    since: SINCE,
    version: NEWEST_VERSION,
    migrations: Object.fromEntries(versions.map((version) => [version, (state: BankState) => migrate(state, version)])),
  }) as Bank
}

function initialStateOf(stamps: readonly Stamp[], drawValue: () => number): BankState {
  const openingCents = drawValue()
  const accounts = new Map(ACCOUNTS.map((name) => [name, { cents: openingCents, debitCount: 0 }]))
  const state: BankState = { books: { openingCents, motto: 'thrift', accounts }, journal: [] }
  for (const stamp of stamps) {
    const initial = drawValue()
    state[stamp] = { initial, count: initial }
  }
  return state
}

function transactionsOf(stamps: readonly Stamp[], random: SimulationRandom): Record<string, Transaction> {
  const maxFee = random.integer(0, 3)
  const failureRatio = random.pick([0, 0.1, 0.3])
  const begin = (state: BankState, input: Input): Answer => {
    const run = `run-${random.uint32().toString(36)}${random.uint32().toString(36)}`
    return answerOf(state, input, { run, fee: random.integer(0, maxFee) })
  }
  const table: Record<string, Transaction> = {
    inquire: begin,
    transfer(state, input) {
      const answer = begin(state, input)
      // It changes the state before it throws, so that an error has something to discard.
      const from = accountOf(state, input.from)
      from.cents -= input.cents + answer.fee
      from.debitCount += 1
      record(state, answer)
      if (from.cents < 0) throw errorOf('Overdrawn', answer)
      accountOf(state, input.to).cents += input.cents
      if (random.chance(failureRatio)) throw errorOf('Unlucky', answer)
      return answer
    },
  }
  for (const stamp of stamps) {
    table[stamp] = (state, input) => {
      const answer = begin(state, input)
      const counter = state[stamp] as { count: number }
      counter.count += 1
      record(state, answer)
      return answer
    }
  }
  return table
}

function deposit(state: BankState, input: Input): Answer {
  const answer = answerOf(state, input, { run: `command-${input.operation}`, fee: 0 })
  accountOf(state, input.to).cents += input.cents
  record(state, answer)
  return answer
}

function migrate(state: BankState, version: number): void {
  for (const account of state.books.accounts.values()) account.cents += MIGRATION_CENTS
  state.journal.push({ operation: null, run: `migration-${version}`, fee: 0 })
}

function answerOf(state: BankState, { operation, from }: Input, drawn: Pick<Answer, 'run' | 'fee'>): Answer {
  return { operation, ...drawn, position: state.journal.length, cents: accountOf(state, from).cents }
}

function record(state: BankState, { operation, run, fee }: Answer): void {
  state.journal.push({ operation, run, fee })
}

export function accountOf(state: BankState, name: AccountName): Account {
  return state.books.accounts.get(name) as Account
}

/** The stack enters the log. A real one has paths, so the same seed would give another trace in another folder. */
function errorOf(name: string, answer: Answer): Error {
  return Object.assign(new Error('the transfer is refused'), { name, stack: name, answer })
}
