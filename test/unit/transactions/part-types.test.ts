// The type of a state machine that has only transactions.
import { combine, createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'

it('a state machine without apply is a part of combine without a cast, and takes no command', () => {
  const counter = createStateMachine({ initialState: { count: 0 }, transactions: { add: (state) => ++state.count } })
  const combined = combine({ counter })
  expect(combined.parts.counter.run('add')).toBe(1)
  expect(() => counter.beforePropose?.(1, { version: 1 })).toThrow('call them with `through`')
})
