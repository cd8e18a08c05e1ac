// Version 1 of a directory of users, each with one address. users-2.mjs and users-2-backfill.mjs change its records.
import { createStateMachine } from 'helios-raft'

export function createUsers() {
  return createStateMachine({
    initialState: { users: new Map() },
    concurrentSnapshots: true,
    apply({ users }, { id, email }) {
      if (users.has(id)) return false
      users.set(id, { email })
      return true
    },
  })
}
