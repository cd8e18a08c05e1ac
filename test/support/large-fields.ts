// A plain state whose fields are past the limit of the default comparison, with few records, so that tests stay quick.
import * as raft from 'helios-raft'

/** Each record costs about 1,000 units, so a window holds about 460, and a pass takes five or six. */
export const RECORD_COUNT = 2_000
export const PASS_ROUNDS = 6
const TEXT = 'x'.repeat(8_000)

export interface Order {
  cents: number
  text: string
}

export const ordersOf = (count = RECORD_COUNT): [number, Order][] =>
  Array.from({ length: count }, (_, id) => [id, { cents: id, text: TEXT }])

/** A command replaces the oldest order with a new one, and changes another in place. */
export function createShop(build: Pick<typeof raft, 'createStateMachine'> = raft) {
  return build.createStateMachine({
    initialState: { orders: new Map<number, Order>(), nextId: 0 },
    apply(state, count: number) {
      for (let left = count; left > 0; left--) {
        state.orders.delete(state.nextId - RECORD_COUNT)
        state.orders.set(state.nextId, { cents: 0, text: TEXT })
        state.orders.get(state.nextId - Math.min(state.nextId, 700))!.cents += 1
        state.nextId += 1
      }
    },
  })
}
