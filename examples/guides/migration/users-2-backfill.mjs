// Version 2 of users-1.mjs, for a large state. Commands move the records from `users` to `accounts` in batches, and
// convert them on the way. What is left in `users` is the position of the backfill.
import { setTimeout as wait } from 'node:timers/promises'
import { createStateMachine, sinceVersion } from 'helios-raft'

const BATCH_SIZE = 1_000

export function createUsers() {
  return createStateMachine({
    initialState: { users: new Map(), accounts: new Map(), idsByDomain: new Map() },
    concurrentSnapshots: true,
    version: 2,
    beforePropose: sinceVersion({ backfill: 2 }),
    apply(state, { type, id, email }, { version = 1 }) {
      if (type === 'backfill' && version >= 2) return moveBatch(state)
      if (state.users.has(id) || state.accounts.has(id)) return false
      if (version >= 2) store(state, id, email)
      else state.users.set(id, { email })
      return true
    },
  })
}

function moveBatch(state) {
  for (const [id, { email }] of state.users.entries().take(BATCH_SIZE)) {
    state.users.delete(id)
    store(state, id, email)
  }
}

function store({ accounts, idsByDomain }, id, email) {
  accounts.set(id, { emails: [email] })
  idsByDomain.getOrInsert(domainOf(email), new Set()).add(id)
}

const domainOf = (email) => email.split('@').at(-1)

export function emailsOf({ users, accounts }, id) {
  return users.has(id) ? [users.get(id).email] : accounts.get(id)?.emails
}

export function countInDomain({ users, idsByDomain }, domain) {
  const indexed = idsByDomain.get(domain)?.size ?? 0
  return users.values().reduce((count, { email }) => count + Number(domainOf(email) === domain), indexed)
}

export function startBackfill({ node, stateMachine, proposer = node, onError }) {
  return node.onLeadership(async ({ signal }) => {
    while (!signal.aborted) {
      try {
        await proposer.propose({ type: 'backfill' }, { signal })
        if (stateMachine.state.users.size === 0) return
      } catch (error) {
        // The command is refused until version 2 is active.
        if (error.code !== 'RAFT_VERSION' && !signal.aborted) onError(error)
        await wait(1_000, undefined, { signal }).catch(() => undefined)
      }
    }
  })
}
