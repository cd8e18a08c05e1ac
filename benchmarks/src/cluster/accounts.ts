// The README's kind of application: a small state from `createStateMachine`, whose commands and results are objects of
// five fields, and the ways in which a caller sends a command to it.
import { randomUUID } from 'node:crypto'
import type { RaftNode, StateMachine } from 'helios-raft'
import type { Library } from './library.js'

/** `date` is like `session`, with a `Date` in each result. `key` opens a session for each command. */
export const WRITE_PATHS = ['plain', 'session', 'date', 'key'] as const
export type WritePath = (typeof WRITE_PATHS)[number]

const ACCOUNT_COUNT = 100
/** With the default of an hour, a load would fill the session table within seconds. */
const KEY_TTL_MS = 3_000

interface Deposit {
  readonly type: 'deposit'
  readonly id: number
  readonly owner: string
  readonly cents: number
  readonly returnsDate: boolean
}

interface Account {
  readonly id: number
  readonly owner: string
  cents: number
  depositCount: number
  changedAt: number
}

/** Each command deposits into one account, and returns that account. */
export function createAccounts({ createStateMachine }: Library): StateMachine<Deposit, unknown> {
  return createStateMachine({
    initialState: { accounts: new Map<number, Account>() },
    apply({ accounts }, { id, owner, cents, returnsDate }: Deposit, { timestamp }) {
      const account = accounts.get(id) ?? { id, owner, cents: 0, depositCount: 0, changedAt: 0 }
      accounts.set(id, account)
      account.cents += cents
      account.depositCount += 1
      account.changedAt = timestamp
      return { ...account, changedAt: returnsDate ? new Date(timestamp) : timestamp }
    },
  })
}

export function randomDeposit(): Deposit {
  return depositOf(false)
}

/** Resolves with a function that makes one write. All its callers share a session, if the path has one. */
export async function writerOn(node: RaftNode<unknown, unknown>, path: WritePath): Promise<() => Promise<unknown>> {
  if (path === 'plain') return () => node.propose(randomDeposit())
  if (path === 'key') {
    return async () => {
      const session = await node.openSession({ id: randomUUID(), ttlMs: KEY_TTL_MS })
      return await session.propose(randomDeposit(), { sequence: 1 })
    }
  }
  const session = await node.openSession()
  return () => session.propose(depositOf(path === 'date'))
}

function depositOf(returnsDate: boolean): Deposit {
  const id = Math.floor(Math.random() * ACCOUNT_COUNT)
  return { type: 'deposit', id, owner: `owner ${id}`, cents: 1 + id, returnsDate }
}
