// Version 2 of orders-1.mjs. It discounts large orders, but not in commands that were logged before the cluster
// switched to version 2. It also adds a command, which stays out of the log until then.
import { createStateMachine, sinceVersion } from 'helios-raft'

export const orders = createStateMachine({
  initialState: { total: 0 },
  version: 2,
  beforePropose: sinceVersion({ refund: 2 }),
  apply(state, { type, cents }, { version = 1 }) {
    if (type === 'refund' && version >= 2) return (state.total -= cents)
    const due = version >= 2 && cents >= 10_000 ? Math.round(cents * 0.9) : cents
    state.total += due
    return due
  },
  digest: (state) => String(state.total),
})
