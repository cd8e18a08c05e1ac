// How a run ends, what it may cost, and what it does with a state that only `apply` can have built.
import { runInThisContext } from 'node:vm'
import { describe, expect, it } from 'vitest'
import { guardMap } from '../../../../src/state-machines/map-guard.js'
import { applyEffects } from '../../../../src/transactions/effects/apply-effects.js'
import { Draft, MAX_VISITS } from '../../../../src/transactions/effects/draft.js'
import { MAX_BUILT_IN_SPLICES, MAX_SPREAD_ITEMS } from '../../../../src/transactions/effects/splice-array.js'
import { reviveError } from '../../../../src/transactions/values/error-text.js'
import { describeGraph } from '../values/graphs.js'
import { commit, effectsOf, type Transaction } from './running.js'

const range = (length: number): number[] => Array.from({ length }, (_, at) => at)

describe('the outcome of a run', () => {
  it('a transaction that only reads has no effects', () => {
    const state = { list: [1], at: new Date(1), map: new Map<number, number>() }
    const read = (view: typeof state, input: number): number => {
      view.map.set(1, 1).delete(1)
      return view.list.length + view.at.getTime() + input
    }
    expect(new Draft(state).run(read, 3)).toEqual({ kind: 'returned', value: '5', effects: null })
  })

  it('an asynchronous transaction is refused, and its later failure is handled', async () => {
    const state = { count: 0 }
    let promise: Promise<void> | undefined
    async function later(view: typeof state): Promise<void> {
      view.count = 99
      await Promise.resolve()
      view.count++
    }
    expect(() => commit(state, (view) => (promise = later(view)))).toThrow('a transaction must be synchronous')
    // An unhandled rejection is reported before this turn.
    await new Promise(setImmediate)
    await expect(promise).rejects.toThrow('after its transaction had ended')
    expect(state.count).toBe(0)
  })

  it('endless recursion is an ordinary throw', () => {
    const again = (state: object): number => again(state) + 1
    expect(() => commit({}, again)).toThrow('RangeError: Maximum call stack')
  })

  it('a timeout in the middle of a transaction leaves the draft as it was', () => {
    const state = { list: [1], count: 0 }
    const draft = new Draft(state)
    const runWithTimeout = (view: typeof state): unknown => {
      view.list.push(++view.count)
      return runInThisContext('for (;;);', { timeout: 1 })
    }
    const outcome = draft.run(runWithTimeout, undefined)
    expect(outcome.kind === 'threw' && reviveError(JSON.parse(outcome.value)).message).toMatch('timed out')
    expect(draft.run((view: object) => view, undefined)).toMatchObject({ value: '{"list":[0,1],"count":0}' })
  })

  it('a later run sees a stored object as it was at the end of the run that stored it', () => {
    const draft = new Draft({})
    const input = { n: 1 }
    const outcome = draft.run((state: { kept: object }, given: object) => void (state.kept = given), input)
    input.n = 2
    if (outcome.kind === 'returned') draft.accept(outcome.effects!)
    expect(draft.run((state: object) => state, undefined)).toMatchObject({ value: '{"kept":{"n":1}}' })
  })

  it('effects are accepted neither twice, nor by another draft', () => {
    const state = { list: [1] }
    const draft = new Draft(state)
    const outcome = draft.run((view: typeof state) => view.list.pop(), undefined)
    const effects = outcome.kind === 'returned' ? outcome.effects : null
    expect(() => new Draft(state).accept(effects!)).toThrow('latest run')
    draft.accept(effects!)
    expect(() => draft.accept(effects!)).toThrow('only once')
  })
})

describe('the limit on visits', { tags: 'slow' }, () => {
  it.each([
    [MAX_VISITS - 1, 'returned'],
    [MAX_VISITS, 'returned'],
    [MAX_VISITS + 1, 'visitedTooMuch'],
  ])('a run with %i visits has the outcome %s', (visitCount, kind) => {
    const read = (state: { n: number }): number => {
      let sum = 0
      // Reaching the state is the first visit.
      for (let count = 1; count < visitCount; count++) sum += state.n
      return sum
    }
    expect(new Draft({ n: 1 }).run(read, undefined).kind).toBe(kind)
  })

  const large = {
    list: new Array<number>(MAX_VISITS).fill(0),
    set: new Set(range(4_000)),
    bytes: new Uint8Array(128 * 1_000),
    object: { n: 0 },
  }

  function catchAndContinue(state: typeof large): string {
    try {
      for (;;) state.object.n++
    } catch {
      return 'caught'
    }
  }

  it.each<[string, Transaction<typeof large>]>([
    ['a loop whose error is caught', catchAndContinue],
    ['a loop over primitives', ({ list }) => list.some((item) => item > 0)],
    ['loops over a Set', ({ set }) => range(250).map(() => [...set].length)],
    ['lists of keys', ({ object }) => range(MAX_VISITS / 4).map(() => Reflect.ownKeys(object).length)],
    [
      'deleting the first member again and again',
      ({ set }) => range(4_000).map(() => set.delete(set.keys().next().value!)),
    ],
    ['a result that copies a large view', ({ list }) => list],
    ['clearing a long array', ({ list }) => (list.length = 0)],
    ['a huge length', ({ list }) => (list.length = 2 ** 32 - 1)],
    ['bytes beside other visits', (state) => [state.list.splice(0, MAX_VISITS / 2 - 100).length, state.bytes.length]],
  ])('it is exceeded by %s', (_title, transaction) => {
    expect(new Draft(large).run(transaction, undefined)).toEqual({ kind: 'visitedTooMuch' })
  })

  it("an error's field that is too large to copy is dropped", () => {
    const refuse = ({ list }: typeof large): never => {
      throw Object.assign(new Error('no'), { code: 7, list })
    }
    const outcome = new Draft(large).run(refuse, undefined)
    expect(outcome.kind === 'threw' && reviveError(JSON.parse(outcome.value)).fields).toEqual({ code: 7 })
  })

  it('changes at both ends and in the middle of a long array read only the items that they remove', () => {
    let readCount = 0
    const list = new Proxy(large.list, {
      get(target, key) {
        if (key !== 'length') readCount += 1
        return Reflect.get(target, key)
      },
    })
    const draft = new Draft({ list })
    const edit = (state: { list: number[] }): unknown[] => {
      const { list: view } = state
      return [view.push(1), view.shift(), view.unshift(2), view.splice(MAX_VISITS / 2, 1, 3), view.pop()]
    }
    for (let round = 0; round < 10; round++) {
      const outcome = draft.run(edit, undefined)
      const effects = outcome.kind === 'returned' ? outcome.effects : null
      expect(effects?.text.length).toBeLessThan(100)
      draft.accept(effects!)
    }
    expect(readCount).toBeLessThan(20)
  })
})

describe('large effects', { tags: 'slow' }, () => {
  it.each([
    [MAX_BUILT_IN_SPLICES, 1],
    [MAX_BUILT_IN_SPLICES + 1, 1],
    [MAX_BUILT_IN_SPLICES + 1, 0],
    [1, MAX_SPREAD_ITEMS],
    [2, MAX_SPREAD_ITEMS + 1],
  ])('%i splices of %i items give the array that they give on plain data, with its holes', (spliceCount, itemCount) => {
    const createState = () => ({ list: Object.assign(range(100), { 200: 1 }) })
    const edit = ({ list }: { list: number[] }): void => {
      for (let at = spliceCount; at > 0; at--) list.splice(at * 4, 2, ...range(itemCount))
    }
    const state = createState()
    const twin = createState()
    commit(state, edit)
    edit(twin)
    expect(describeGraph(state)).toBe(describeGraph(twin))
  })

  it('200,000 new items overflow no stack', () => {
    const state = { list: [] as number[] }
    commit(state, ({ list }) => range(200_000).map((item) => list.push(item)).length)
    expect(state.list).toEqual(range(200_000))
  })

  it('a long chain can be stored, changed at its end, and deleted', () => {
    interface Link {
      next?: Link
      isLast?: boolean
    }
    const lastOf = (first: Link): Link => {
      let link = first
      while (link.next !== undefined) link = link.next
      return link
    }
    const state: Link = {}
    commit(state, (view) => void (view.next = range(30_000).reduce<Link>((next) => ({ next }), {})))
    commit(state, (view) => (lastOf(view).isLast = true))
    expect(lastOf(state)).toEqual({ isLast: true })
    commit(state, (view) => delete view.next)
    expect(state).toEqual({})
  })
})

describe('a state that apply has built', () => {
  function createState() {
    const key = { id: 1 }
    const state = {
      key,
      byObject: new Map<unknown, number>([[key, 1]]),
      objects: new Set<unknown>([key]),
      sparse: Object.assign([1], { 2: 3 }),
      named: Object.assign([1], { total: 1 }),
      frozen: Object.freeze({ n: 1, inner: { n: 1 } }) as { n: number; inner: { n: number } },
      frozenList: Object.freeze([1]) as number[],
      frozenMap: Object.freeze(new Map([[1, 1]])),
      root: null as unknown,
    }
    state.root = state
    return state
  }
  type State = ReturnType<typeof createState>

  it.each<[string, Transaction<State>]>([
    ['a primitive key beside an object key', (state) => state.byObject.set('a', 2).size],
    ['a lookup of an object that is no key', (state) => [state.byObject.has({}), state.objects.delete(state.frozen)]],
    ['a hole', ({ sparse }) => [sparse[1], 1 in sparse, sparse.map(String).length, sparse.filter(() => true)]],
    ['a shift before a hole', (state) => state.sparse.shift()],
    ['a push beside a named property', (state) => state.named.push(2)],
    ['a change below a frozen object', (state) => state.frozen.inner.n++],
    ['a change of a frozen Map', (state) => state.frozenMap.set(1, 2).size],
    ['the replacement of a frozen object', (state) => (state.frozen = { ...state.frozen, n: 2 })],
    ['the replacement of a Map with an object key', (state) => (state.byObject = new Map())],
    ['a move of a sparse array', (state) => void (state.root = state.sparse)],
    ['a reference to the root', (state) => [state.root === state, (state.root as State).key.id++]],
    ['a new reference to the root', (state) => void (state.root = [state])],
  ])('%s works as on plain data', (_title, transaction) => {
    const state = createState()
    const twin = createState()
    expect(describeGraph(commit(state, transaction))).toBe(describeGraph(transaction(twin)))
    expect(describeGraph(state)).toBe(describeGraph(twin))
  })

  it.each<[string, string, Transaction<State>]>([
    ['a change of a frozen object', 'frozen', (state) => state.frozen.n++],
    ['a change of a frozen array', 'frozen', (state) => state.frozenList.push(2)],
    ['a lookup of an object key', 'an object as a key', (state) => state.byObject.get(state.key)],
    ['a lookup of an object member', 'an object as a key', (state) => state.objects.has(state.key)],
    ['a loop that meets an object key', 'an object as a key', (state) => [...state.byObject.values()]],
    ['a sparse result', 'an array with holes', (state) => state.sparse],
    ['a named property', 'named properties', (state) => state.named.total],
    ['the keys of an array with a named property', 'named properties', (state) => Object.keys(state.named)],
  ])('%s is refused by name', (_title, message, transaction) => {
    expect(() => commit(createState(), transaction)).toThrow(message)
  })
})

describe("a concurrent snapshot's guard", () => {
  it('it sees nothing of a draft, and each changed record before applyEffects changes it', () => {
    const state = { rows: new Map(range(3).map((id) => [id, { n: id }])) }
    const handedOut: unknown[] = []
    const unguard = guardMap(state.rows, (value) => handedOut.push(structuredClone(value)))
    const { text } = effectsOf(state, ({ rows }) => {
      for (const row of rows.values()) if (row.n === 1) row.n = rows.get(2)!.n
      return rows
    })
    expect(handedOut).toEqual([])
    expect(applyEffects(state, JSON.parse(text))).toBe(true)
    unguard()
    expect(handedOut).toEqual([{ n: 1 }])
  })
})
