// Version 2 of users-1.mjs, for a small state. A user has a list of addresses, and an index finds users by domain.
// A migration converts the existing records.
import { createStateMachine } from 'helios-raft'

export function createUsers() {
  return createStateMachine({
    initialState: { users: new Map(), idsByDomain: new Map() },
    concurrentSnapshots: true,
    version: 2,
    migrations: {
      2(state) {
        for (const [id, { email }] of state.users) store(state, id, email)
      },
    },
    apply(state, { id, email }, { version = 1 }) {
      if (state.users.has(id)) return false
      if (version >= 2) store(state, id, email)
      else state.users.set(id, { email })
      return true
    },
  })
}

function store({ users, idsByDomain }, id, email) {
  users.set(id, { emails: [email] })
  idsByDomain.getOrInsert(domainOf(email), new Set()).add(id)
}

const domainOf = (email) => email.split('@').at(-1)

export function emailsOf({ users }, id) {
  const user = users.get(id)
  return user && (user.emails ?? [user.email])
}

export function countInDomain({ users, idsByDomain }, domain) {
  // The index is empty until the migration has run.
  if (idsByDomain.size > 0) return idsByDomain.get(domain)?.size ?? 0
  return users.values().reduce((count, { email }) => count + Number(domainOf(email) === domain), 0)
}
