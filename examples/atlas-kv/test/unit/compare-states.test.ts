// What a restore drill compares: keys, values, expiries and databases, at the same log time.
import { expect, it } from 'vitest'
import { KvState } from '../../src/state-machine/kv-state.js'
import { NEVER } from '../../src/state-machine/stored-value.js'
import { compareStates } from '../../src/tools/compare-states.js'

const entry = (value: string, expireAt = NEVER, index = 1) => ({ value, expireAt, index })

function stateOf(...keys: readonly (readonly [number, string, ReturnType<typeof entry>])[]): KvState {
  const state = new KvState()
  state.advance(1_000)
  for (const [number, key, value] of keys) state.database(number).put(key, value)
  return state
}

it.each([
  ['the states are equal', stateOf([0, 'a', entry('1')], [3, 'b', entry('2')]), []],
  ['a value differs', stateOf([0, 'a', entry('2')], [3, 'b', entry('2')]), ['a']],
  ['a key is in another database', stateOf([0, 'a', entry('1')], [4, 'b', entry('2')]), ['b', 'b']],
  ['an expiry differs', stateOf([0, 'a', entry('1', 9_000)], [3, 'b', entry('2')]), ['a']],
  ['a key is missing', stateOf([0, 'a', entry('1')]), ['b']],
  ['there is an extra key', stateOf([0, 'a', entry('1')], [3, 'b', entry('2')], [0, 'c', entry('')]), ['c']],
])('comparing two key-value states reports which keys differ when %s', (_what, other, differing) => {
  const one = stateOf([0, 'a', entry('1')], [3, 'b', entry('2')])
  expect(compareStates(one, other).differing).toEqual(differing)
})

it('comparing two key-value states ignores a key that one state lacks because the key has already expired there', () => {
  const one = stateOf([0, 'a', entry('1', 2_000)])
  const other = stateOf()
  expect(compareStates(one, other)).toEqual({ keys: 1, differing: ['a'] })
  other.advance(2_000)
  expect(compareStates(one, other)).toEqual({ keys: 0, differing: [] })
})
