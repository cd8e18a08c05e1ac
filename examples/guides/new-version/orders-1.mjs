// Version 1 of a state machine that adds up orders. orders-2.mjs replaces it in a rolling deployment.
import { createStateMachine } from 'helios-raft'

export const orders = createStateMachine({
  initialState: { total: 0 },
  apply(state, { cents }) {
    state.total += cents
    return cents
  },
})
