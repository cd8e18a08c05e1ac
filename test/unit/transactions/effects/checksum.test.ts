// Effects apply only to a state that has the values which they replaced on the leader.
import { describe, expect, it } from 'vitest'
import { applyEffects } from '../../../../src/transactions/effects/apply-effects.js'
import { MAX_NESTED_VALUES } from '../../../../src/transactions/effects/checksum.js'
import { describeGraph } from '../values/graphs.js'
import { effectsOf, type Transaction } from './running.js'

function createState() {
  return {
    count: 1 as unknown,
    other: 2 as unknown,
    accounts: new Map([
      ['ann', { cents: 5, tags: ['a'] }],
      ['bob', { cents: 7, tags: ['b'] }],
    ]),
    ids: new Set([1]),
    list: [1, 2, 3],
    at: new Date(5),
    bytes: Uint8Array.of(1, 2),
    long: Array.from({ length: MAX_NESTED_VALUES + 1 }, () => 0),
  }
}

type State = ReturnType<typeof createState>
type Case = [title: string, transaction: Transaction<State>, damage: Transaction<State>]

const ann = (state: State) => state.accounts.get('ann')!
const setCount = (value: unknown) => (state: State) => (state.count = value)

function closeAccount(state: State): void {
  state.accounts.get('bob')!.cents += ann(state).cents
  state.accounts.delete('ann')
}

function replaceRecord(state: State): void {
  state.accounts.set('ann', { ...ann(state), cents: ann(state).cents + 1 })
}

const NOTICED: Case[] = [
  ['a replaced number differs', setCount(9), setCount(2)],
  ['a number that is replaced by an equal one differs', setCount(1), setCount(2)],
  ['a replaced number is a string', setCount(9), setCount('1')],
  ['a replaced number is a bigint', setCount(9), setCount(1n)],
  ['a replaced field is absent', setCount(9), (state) => delete state.count],
  ['a new field exists as undefined', (s) => Object.assign(s, { x: 1 }), (s) => Object.assign(s, { x: undefined })],
  ['a deleted field differs', (state) => delete state.count, setCount(2)],
  ['a field of a deleted record differs', closeAccount, (state) => ann(state).cents++],
  ['a field of a record that a copy replaces differs', replaceRecord, (state) => ann(state).cents++],
  ['a nested item of a replaced record differs', replaceRecord, (state) => (ann(state).tags[0] = 'c')],
  ['a replaced object has another kind', (s) => (s.ids = new Set()), (s) => Object.assign(s, { ids: [1] })],
  [
    'the last covered item of a replaced array differs',
    (s) => (s.long = []),
    (s) => (s.long[MAX_NESTED_VALUES - 1] = 1),
  ],
  ['an added member exists', (state) => state.ids.add(2), (state) => state.ids.add(2)],
  ['a deleted member is absent', (state) => state.ids.delete(1), (state) => state.ids.clear()],
  ['an array has another length', (state) => state.list.push(4), (state) => state.list.pop()],
  ['a replaced item differs', (state) => (state.list[1] = 9), (state) => (state.list[1] = 0)],
  ['a removed item differs', (state) => state.list.shift(), (state) => (state.list[0] = 0)],
  ['a changed Date differs', (state) => state.at.setTime(9), (state) => state.at.setTime(6)],
  ['changed bytes differ', (state) => state.bytes.fill(9), (state) => state.bytes.reverse()],
  ['changed bytes are shorter', (state) => state.bytes.fill(9), (state) => (state.bytes = Uint8Array.of(1))],
  ['a path leads nowhere', (state) => ann(state).cents++, (state) => state.accounts.delete('ann')],
  ['a path leads to a primitive', (s) => ann(s).cents++, (s) => Object.assign(s, { accounts: 1 })],
  ['a path leads to another kind', (s) => s.ids.add(2), (s) => Object.assign(s, { ids: new Map() })],
  ['the state is frozen', setCount(9), (state) => Object.freeze(state)],
  ['a field is permanent', (s) => delete s.count, (s) => Object.defineProperty(s, 'count', { configurable: false })],
]

const UNNOTICED: Case[] = [
  ['a value that is only read differs', (state) => (state.count = ann(state).cents), (state) => ann(state).cents++],
  ['another field of a changed record differs', (state) => ann(state).cents++, (state) => ann(state).tags.pop()],
  ['a later item of a replaced array differs', (s) => (s.long = []), (s) => (s.long[MAX_NESTED_VALUES] = 1)],
  ['a changed object is frozen', (state) => ann(state).cents++, (state) => Object.freeze(ann(state))],
  ['a changed array is sealed', (state) => state.list.pop(), (state) => Object.seal(state.list)],
  ['a field is read-only', (s) => ann(s).cents++, (s) => Object.defineProperty(ann(s), 'cents', { writable: false })],
]

/** The first change fits, so that a partial application would show. */
function textOf(transaction: Transaction<State>): string {
  return effectsOf(createState(), (state) => {
    state.other = 3
    transaction(state)
  }).text
}

describe('applyEffects', () => {
  it.each(NOTICED)('nothing changes if %s', (_title, transaction, damage) => {
    const text = textOf(transaction)
    const state = createState()
    damage(state)
    const before = describeGraph(state)
    expect(applyEffects(state, JSON.parse(text))).toBe(false)
    expect(describeGraph(state)).toBe(before)
    expect(applyEffects(createState(), JSON.parse(text))).toBe(true)
  })

  it.each(UNNOTICED)('effects still apply if %s', (_title, transaction, damage) => {
    const state = createState()
    damage(state)
    expect(applyEffects(state, JSON.parse(textOf(transaction)))).toBe(true)
  })

  it('each of these old values has a checksum of its own', () => {
    const values = [0, -0, 1, 0.5, Number.NaN, '', '0', '\ud800', 0n, null, undefined, true, false, {}, [], new Map()]
    const checksums = values.map((count) => JSON.parse(effectsOf({ count }, (state) => (state.count = 9)).text)[0])
    expect(new Set(checksums).size).toBe(values.length)
  })

  it('the bits of a NaN, and whether a number is stored as an integer, make no difference', () => {
    const [otherNaN, float] = new Float64Array(BigUint64Array.of(0xfff8000000000001n, 0x3ff0000000000000n).buffer)
    const { text } = effectsOf({ a: Number.NaN, b: 1 }, (state) => Object.assign(state, { a: 0, b: 0 }))
    expect(applyEffects({ a: otherNaN, b: float }, JSON.parse(text))).toBe(true)
  })
})
