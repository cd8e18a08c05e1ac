// The state machine that most tests of transactions use, and the releases that they derive from it.
import { createStateMachine } from 'helios-raft'

export interface CounterState {
  count: number
  rows: Map<unknown, any>
  [field: string]: any
}

export type Table = Record<string, (state: CounterState, input: any) => unknown>

export const add = (state: CounterState, by: number): number => (state.count += by)

const TRANSACTIONS: Table = {
  add,
  put: (state, [key, value]) => void state.rows.set(key, value),
  drop: (state, key) => state.rows.delete(key),
  echo: (_, input) => input,
  fail(_, message) {
    throw new Error(message)
  },
}

/** Its types are loose, because the members of one cluster run different releases. types.test.ts checks the real ones. */
export function counter(transactions: Table = {}, options: object = {}): any {
  return createStateMachine({
    initialState: { count: 0, rows: new Map() } as CounterState,
    transactions: { ...TRANSACTIONS, ...transactions },
    ...options,
  })
}

/** A release from before transactions. */
export function plainCounter(options: object = {}): any {
  return createStateMachine({ initialState: { count: 0, rows: new Map() } as CounterState, apply: add, ...options })
}
