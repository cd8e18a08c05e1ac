// Version 2 of orders-1.mjs. It discounts large orders, but not in commands that were logged before the cluster
// switched to version 2.
import { createStateMachine } from 'helios-raft'

export const orders = createStateMachine({
  initialState: { total: 0 },
  version: 2,
  apply(state, { cents }, { version = 1 }) {
    const due = version >= 2 && cents >= 10_000 ? Math.round(cents * 0.9) : cents
    state.total += due
    return due
  },
  digest: (state) => String(state.total),
})
