// The state machine of the benchmarks `transactions` and `transactions-memory`: accounts, and one transfer between them
// that runs either through `apply` or as a transaction.
import type { RaftNode, StateMachine } from 'helios-raft'
import type { Library } from './library.js'

export type BankKind = 'apply' | 'transactions'

interface Account {
  cents: number
  updatedAt: number
  lastMemo: string
}

interface Accounts {
  readonly accounts: Map<string, Account>
}

interface Transfer {
  readonly from: string
  readonly to: string
  readonly cents: number
  readonly memo: string
  readonly at: number
}

export interface Bank {
  readonly stateMachine: StateMachine<Transfer, unknown>
  /** Returns a function that makes the next transfer, with a new idempotency key if `isKeyed`. */
  callerOf(node: RaftNode<Transfer>, isKeyed: boolean): () => Promise<unknown>
  /** Adds the accounts beyond the initial ones. Only for transactions. */
  fill(node: RaftNode<Transfer>): Promise<void>
}

export const INITIAL_ACCOUNTS = 1_000
const ACCOUNTS_PER_CALL = 2_000
const PATIENT = { timeoutMs: 60_000 }

function transfer({ accounts }: Accounts, { from, to, cents, memo, at }: Transfer): number {
  const payer = accounts.get(from) as Account
  const payee = accounts.get(to) as Account
  payer.cents -= cents
  payer.updatedAt = at
  payee.cents += cents
  payee.lastMemo = memo
  return payer.cents
}

function open({ accounts }: Accounts, count: number): number {
  for (let left = count; left > 0; left--) {
    accounts.set(`account-${accounts.size}`, { cents: 1e12, updatedAt: 0, lastMemo: '' })
  }
  return accounts.size
}

export function createBank({ createStateMachine }: Library, kind: BankKind, accountCount: number): Bank {
  const initialState: Accounts = { accounts: new Map() }
  open(initialState, INITIAL_ACCOUNTS)
  let count = 0
  const next = (): Transfer => ({
    from: `account-${++count % accountCount}`,
    to: `account-${(count * 7 + 1) % accountCount}`,
    cents: 1 + (count % 500),
    memo: `invoice ${count}`,
    at: 1_800_000_000_000 + count,
  })
  if (kind === 'apply') {
    const stateMachine = createStateMachine({ initialState, apply: transfer, concurrentSnapshots: true })
    // Without transactions, an idempotency key is a session with that id.
    const inSession = async (node: RaftNode<Transfer>): Promise<unknown> =>
      (await node.openSession({ id: crypto.randomUUID() })).propose(next(), { sequence: 1 })
    return {
      stateMachine,
      callerOf: (node, isKeyed) => (isKeyed ? () => inSession(node) : () => node.propose(next(), PATIENT)),
      fill: () => Promise.reject(new Error('only transactions open accounts')),
    }
  }
  const stateMachine = createStateMachine({ initialState, transactions: { transfer, open } })
  return {
    stateMachine: stateMachine as unknown as Bank['stateMachine'],
    callerOf(node, isKeyed) {
      const calls = stateMachine.through(node)
      return () => calls.transfer(next(), isKeyed ? { ...PATIENT, idempotencyKey: crypto.randomUUID() } : PATIENT)
    },
    async fill(node) {
      for (let size = INITIAL_ACCOUNTS; size < accountCount;) {
        size = await stateMachine.through(node).open(Math.min(ACCOUNTS_PER_CALL, accountCount - size), PATIENT)
      }
    },
  }
}
