// Ordinary code and libraries on a view: each either behaves as on plain data, or throws.
import { createRequire } from 'node:module'
import { inspect, isDeepStrictEqual } from 'node:util'
import { serialize } from 'node:v8'
import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { copyValue } from '../../../../src/transactions/values/value-text.js'
import { commit, type Transaction } from '../effects/running.js'
import { describeGraph } from '../values/graphs.js'

type LodashName = 'merge' | 'set' | 'unset' | 'pull' | 'remove' | 'sortBy' | 'keyBy' | 'uniq' | 'cloneDeep' | 'isEqual'

const require = createRequire(import.meta.url)
const _: Record<LodashName | 'size' | 'isEmpty' | 'toArray', (...args: unknown[]) => unknown> = require('lodash')

function createState() {
  return {
    user: { name: 'ann', at: new Date(5), tags: ['b', 'a', 'b'], deep: { n: 1 } },
    team: { roles: new Map<unknown, unknown>([['ann', { level: 1 }]]), ids: new Set([1, 2]) },
    ids: new Set([1, 2]),
    rows: [{ id: 2 }, { id: 1 }, { id: 3 }],
    other: null as unknown,
  }
}

type State = ReturnType<typeof createState>

const DEFAULTS = Object.freeze({ n: 0 })
const USER = z.object({ name: z.string(), at: z.date(), tags: z.array(z.string()) })
const TEAM = z.object({ roles: z.map(z.string(), z.unknown()), ids: z.set(z.number()) })

const AS_ON_PLAIN_DATA: Record<string, Transaction<State>> = {
  'JSON.stringify': (state) => JSON.stringify(state),
  'a spread': (state) => (state.other = { ...state.user, rows: [...state.rows] }),
  copyValue: (state) => (state.other = copyValue(state.team)),
  'the text of inspect': (state) => inspect(state, { depth: 9 }).replaceAll(/Proxy|[\s()]/g, ''),
  'isDeepStrictEqual of records': (state) => isDeepStrictEqual(state.user, createState().user),
  'isDeepStrictEqual of Maps': (state) => isDeepStrictEqual(state.team, createState().team),
  'isDeepStrictEqual of different Sets': (state) => isDeepStrictEqual(state.team.ids.add(9), state.ids.add(8)),
  'Object.groupBy': (state) => Object.groupBy(state.rows, ({ id }) => id % 2),
  'a local Set of records': (state) => new Set([state.rows[0], state.rows[0]]).size,
  'a stored frozen constant': (state) => (state.other = DEFAULTS),
  'the checks of types': ({ rows, team }) => [Array.isArray(rows), team.roles instanceof Map, String(team.ids)],
  'an object that inherits from a view': (state) => Object.assign(Object.create(state.user), { name: 'bob' }).name,
  'a new value for a defined property': (state) => Object.defineProperty(state.user, 'name', { value: 'bob' }),
  "a view's method on another array": ({ rows }) => rows.map.call([1, 2], String),
  'keys that only look like indexes': ({ rows }) => ['', '01', '-0', '1.0', '4294967295'].map((key) => key in rows),
  'holes that are filled in time': ({ rows }) => Object.assign(rows, { length: 5 }).fill({ id: 0 }, 3),
  'forEach of a Map and a Set': ({ team }) => {
    const calls: unknown[] = []
    team.roles.forEach((...args) => void calls.push(args))
    team.ids.forEach((...args) => void calls.push(args))
    return calls
  },
  'an iterator after its end': ({ rows, ids }) => {
    const iterators = [rows.values(), ids.values()]
    const counts = iterators.map((iterator) => [...iterator].length)
    rows.push({ id: 4 })
    ids.add(4)
    return [counts, iterators.map((iterator) => iterator.next().done)]
  },
  "zod's object": (state) => USER.parse(state.user),
  "zod's map and set": (state) => TEAM.parse(state.team),
  "zod's record": (state) => z.record(z.string(), z.number()).parse(state.user.deep),
  "zod's readonly": (state) => z.object({ n: z.number() }).readonly().parse(state.user.deep),
  "lodash's merge and set": (state) => [_.merge(state.user, { deep: { m: [1] } }), _.set(state, 'user.x[0].y', 1)],
  "lodash's unset": (state) => _.unset(state, 'user.name'),
  "lodash's pull and remove": (state) => [_.pull(state.user.tags, 'b'), _.remove(state.rows, { id: 1 })],
  "lodash's sortBy, keyBy and uniq": ({ rows, user }) => [_.sortBy(rows, 'id'), _.keyBy(rows, 'id'), _.uniq(user.tags)],
  "lodash's cloneDeep": (state) => (state.other = _.cloneDeep([state.user, state.team])),
  "lodash's isEqual": (state) => _.isEqual(state.team, createState().team),
  "lodash's size, isEmpty and toArray": ({ team }) => [_.size(team.roles), _.isEmpty(team.roles), _.toArray(team.ids)],
}

const REFUSED: [title: string, message: string, transaction: Transaction<State>][] = [
  ['structuredClone of a record', 'could not be cloned', (state) => structuredClone(state.user)],
  ['structuredClone of an array', 'could not be cloned', (state) => structuredClone(state.rows)],
  ['structuredClone of a Map', 'useCopyValue', (state) => structuredClone(state.team.roles)],
  ['structuredClone of a Set', 'useCopyValue', (state) => structuredClone(state.ids)],
  ['v8.serialize', 'could not be cloned', (state) => serialize(state.user)],
  ['Object.freeze', "can't freeze", (state) => Object.freeze(state.user)],
  ['a new prototype', "can't change a prototype", (state) => Object.setPrototypeOf(state.rows, null)],
  ['an accessor', "can't define an accessor", (state) => Object.defineProperty(state, 'x', { get: () => 1 })],
  ['a hidden property', "can't define an accessor", (state) => Object.defineProperty(state, 'x', { value: 1 })],
  ['a symbol as a key', "can't use a symbol", (state) => Object.assign(state, { [Symbol('x')]: 1 })],
  ['a property of an array', "the property 'total'", (state) => Object.assign(state.rows, { total: 1 })],
  ['a property of a Map', 'not extensible', (state) => Object.assign(state.team.roles, { total: 1 })],
  ['a property of a Date', 'not extensible', (state) => Object.assign(state.user.at, { zone: 1 })],
  ['a stored match', 'named properties', (state) => void (state.other = 'ab'.match(/a/))],
  ['a record as a key', 'an object as a key', (state) => state.team.roles.set(state.user, 1).size],
  ['a deleted item', 'an array with holes', (state) => Reflect.deleteProperty(state.rows, 1)],
  ['an item beyond the end', 'an array with holes', (state) => (state.rows[9] = { id: 9 })],
  ['a negative length', 'Invalid array length', (state) => (state.rows.length = -1)],
  ['a loop without a function', 'is not a function', (state) => state.rows.map(undefined as never)],
]

describe('a view of the state', () => {
  it.each(Object.entries(AS_ON_PLAIN_DATA))('%s behaves as on plain data', (_title, transaction) => {
    const state = createState()
    const twin = createState()
    expect(describeGraph(commit(state, transaction))).toBe(describeGraph(transaction(twin)))
    expect(describeGraph(state)).toBe(describeGraph(twin))
  })

  it.each(REFUSED)('%s throws', (_title, message, transaction) => {
    expect(() => commit(createState(), transaction)).toThrow(message)
  })

  it('the key __proto__ is an ordinary one, and leads to no prototype', () => {
    const key = '__proto__'
    const state: Record<string, unknown> = { list: [] }
    expect(commit(state, (view) => [view[key], Reflect.get(view['list']!, key)])).toEqual([undefined, undefined])
    commit(state, (view) => (view[key] = { isAdmin: true }))
    expect(Object.keys(state)).toEqual(['list', key])
    expect(Object.getPrototypeOf(state)).toBe(Object.prototype)
  })

  it('a transferred buffer is refused', () => {
    const transfer = ({ bytes }: { bytes: Uint8Array<ArrayBuffer> }): number => bytes.buffer.transfer().byteLength
    expect(() => commit({ bytes: Uint8Array.of(1) }, transfer)).toThrow("can't transfer")
  })

  it.each<[string, Transaction<State>]>([
    ['a read of a field', (escaped) => escaped.other],
    ['a write of a field', (escaped) => (escaped.user.name = 'bob')],
    ['the length of an array', (escaped) => escaped.rows.length],
    ['a push', (escaped) => escaped.rows.push({ id: 4 })],
    ['a Set', (escaped) => escaped.ids.add(3)],
    [
      'storing it in another transaction',
      (escaped) => commit(createState(), (state) => void (state.other = escaped.rows)),
    ],
    ['returning it from another transaction', (escaped) => commit({}, () => escaped.ids)],
  ])('after its transaction, %s throws', (title, use) => {
    let escaped = createState()
    commit(createState(), (state) => void (escaped = title === 'a read of a field' ? state : { ...state }))
    expect(() => use(escaped)).toThrow('after its transaction had ended')
  })
})
