// The stored text of effects, its description, and whether it adds data. Logs hold these texts, so none may change.
import { describe, expect, it } from 'vitest'
import { applyEffects } from '../../../../src/transactions/effects/apply-effects.js'
import { describeEffects } from '../../../../src/transactions/effects/describe-effects.js'
import { describeGraph } from '../values/graphs.js'
import { effectsOf, type Transaction } from './running.js'

function createState() {
  return {
    accounts: new Map<unknown, { cents: number; memo?: string }>([
      ['ann', { cents: 5, memo: 'rent' }],
      [7n, { cents: -0.5 }],
    ]),
    ids: new Set([1]),
    list: ['a', 'bb', 'c', 'd'] as unknown[],
    at: new Date(5),
    bytes: Uint8Array.of(1, 2),
    old: [
      null,
      undefined,
      true,
      false,
      Number.NaN,
      2n,
      new Date(1),
      Uint8Array.of(3),
      new Set([1]),
      new Map([[1, 2]]),
    ] as unknown,
  }
}

type State = ReturnType<typeof createState>

function changeEachShape(state: State): void {
  state.old = { first: state.accounts.get(7n) }
  state.accounts.get('ann')!.cents = 6
  state.accounts.delete(7n)
  state.accounts.set("o'neil\n", { cents: 0 })
  state.ids.add(2)
  state.list[3] = 'e'
  state.list.splice(1, 1, 'x', 'y')
  state.at.setTime(6)
  state.bytes.reverse()
}

function storeSharedObject(state: State): void {
  const shared = { n: 1 }
  state.list.push(shared, [shared])
}

const EACH_SHAPE =
  '[782023411,[0,"accounts",1,1,[8,"7"],0,1,"ann",0,0,"ids",2,0,"list",3,0,"at",4,0,"bytes",5],[[1,["o\'' +
  'neil\\n",{"cents":0}],[[8,"7"]]],[0,["old",{"first":[11,2]}]],[3,["cents",6]],[4,[2,true]],[5,[3,"e"]' +
  ',[[1,1,"x","y"]]],[6,6],[7,"AgE="]]]'
const SHARED_OBJECT = '[2789220581,[0,"list",3],[[1,[],[[4,0,[10,0],[10,1]]]]],[{"n":1},[0,[10,0]]]]'

describe('the text of effects', () => {
  it.each([
    ['each shape', changeEachShape, EACH_SHAPE],
    ['a shared object', storeSharedObject, SHARED_OBJECT],
  ])('that for %s is written and read as it was first defined', (_title, transaction, text) => {
    expect(effectsOf(createState(), transaction).text).toBe(text)
    const state = createState()
    const twin = createState()
    transaction(twin)
    expect(applyEffects(state, JSON.parse(text))).toBe(true)
    expect(describeGraph(state)).toBe(describeGraph(twin))
  })
})

describe('describeEffects', () => {
  it('each change has a readable path', () => {
    expect(describeEffects(JSON.parse(EACH_SHAPE))).toEqual([
      { path: 'accounts[7n]', delete: true },
      { path: "accounts['o\\'neil\\n']", set: { cents: 0 } },
      { path: 'old', set: { first: { sameAs: 'accounts[7n]' } } },
      { path: "accounts['ann'].cents", set: 6 },
      { path: 'ids', add: 2 },
      { path: 'list[3]', set: 'e' },
      { path: 'list', start: 1, deleteCount: 1, insert: ['x', 'y'] },
      { path: 'at', set: new Date(6) },
      { path: 'bytes', set: Uint8Array.of(2, 1) },
    ])
  })

  it('objects from a table are shown in place', () => {
    expect(describeEffects(JSON.parse(SHARED_OBJECT))).toEqual([
      { path: 'list', start: 4, deleteCount: 0, insert: [{ n: 1 }, [{ n: 1 }]] },
    ])
  })
})

describe('addsData', () => {
  const ann = (state: State) => state.accounts.get('ann')!

  it.each<[string, boolean, Transaction<State>]>([
    ['a new entry', true, (state) => state.accounts.set('bob', ann(state))],
    ['a new field', true, (state) => Object.assign(state, { n: 1 })],
    ['a new member', true, (state) => state.ids.add(2)],
    ['a new item', true, (state) => state.list.push(1)],
    ['a larger object', true, (state) => state.accounts.set(7n, { cents: 1, memo: '' })],
    ['a copy with one more item', true, (state) => (state.old = [...(state.old as unknown[]), 1])],
    [
      'a copy of a Map with one more entry',
      true,
      (state) => (state.accounts = new Map(state.accounts).set(1, ann(state))),
    ],
    ['a longer byte array', true, (state) => (state.bytes = new Uint8Array(3))],
    ['a deletion with a longer audit row', true, (state) => state.ids.delete(1) && state.list.push('x'.repeat(20))],
    ['a smaller object', false, (state) => (state.old = {})],
    ['a filtered copy', false, (state) => (state.old = (state.old as unknown[]).filter((item) => item !== null))],
    ['an empty Map', false, (state) => (state.accounts = new Map())],
    ['a copy with a replaced number', false, (state) => state.accounts.set('ann', { ...ann(state), cents: 6 })],
    ['a deletion with a new Date', false, (state) => state.accounts.delete('ann') && (state.at = new Date(9))],
    ['a longer string', true, (state) => (ann(state).memo = 'rents')],
    ['a longer item', true, (state) => state.list.splice(0, 1, 'aa')],
    ['a string of the same length', false, (state) => (ann(state).memo = 'food')],
    ['a replaced number', false, (state) => (ann(state).cents = 1e12)],
    ['a deleted entry', false, (state) => state.accounts.delete('ann')],
    ['a member that moves to the end', false, (state) => state.ids.delete(1) && state.ids.add(1)],
    ['a removed item', false, (state) => state.list.shift()],
    ['items that move up', false, (state) => Array.prototype.shift.call(state.list)],
    ['a changed Date', false, (state) => state.at.setTime(9)],
  ])('for %s it is %s', (_title, addsData, transaction) => {
    expect(effectsOf(createState(), transaction).addsData).toBe(addsData)
  })
})
