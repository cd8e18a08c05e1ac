// The state machine of docs/tutorial/first-cluster.md, which the other files here test.
import { createStateMachine } from 'helios-raft'

export const createStock = () =>
  createStateMachine({
    initialState: { items: new Map() },
    // Runs on every node and must be deterministic: no clock or randomness.
    apply({ items }, { item, by }) {
      const count = (items.get(item) ?? 0) + by
      if (count < 0) return { ok: false, count: count - by } // throwing would stop the node
      items.set(item, count)
      return { ok: true, count }
    },
  })
