// What a caller gets when its transaction throws or breaks a rule, and that such a call fails alone.
// @module-tag slow
import { AsyncLocalStorage } from 'node:async_hooks'
import { inspect } from 'node:util'
import { copyValue, TransactionError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../support/test-cluster.js'
import { Cluster, IDS, PATIENT, track } from './cluster.js'
import { add, counter, type Table } from './counter.js'

/** Returns the error of a transaction, and checks that the calls around it in its batch are unaffected. */
async function failureOf(transaction: Table[string], cluster?: Cluster): ReturnType<typeof errorOf> {
  const changing: Table[string] = (state, input) => {
    state.count += 100
    return transaction(state, input)
  }
  cluster ??= new Cluster()
  cluster.program = () => counter({ changing })
  await cluster.startAll()
  const calls = cluster.calls('b')
  const all = Promise.all([calls.add!(1), errorOf(calls.changing!()), calls.add!(1)])
  const [before, error, after] = await cluster.settled(all)
  expect([before, after]).toEqual([1, 2])
  expect(error).toBeInstanceOf(TransactionError)
  await cluster.expectEverywhere({ count: 2, rows: new Map() })
  return error
}

function throwing(thrown: unknown): Table[string] {
  return () => {
    throw thrown
  }
}

it("options in place of a transaction's missing input are refused, so that their key isn't dropped", async () => {
  const cluster = new Cluster()
  cluster.program = () => counter({ next: (state) => ++state.count })
  await cluster.startAll()
  const calls = cluster.calls('b')
  const options = { idempotencyKey: 'k' }
  expect(await cluster.settled(errorOf(calls.next!(options)))).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  const all = Promise.all([calls.next!(undefined, options), calls.next!(undefined, options), calls.echo!(options)])
  expect(await cluster.settled(all)).toEqual([1, 1, options])
})

it('an input that looks like options reaches a transaction whose parameters are hidden', async () => {
  const cluster = await Cluster.start(() =>
    counter({ wrapped: (...given) => given[1], withDefault: (_state, input = {}) => input }),
  )
  const calls = cluster.calls('b')
  const input = { idempotencyKey: 'k' }
  expect(await cluster.settled(calls.wrapped!(input))).toEqual(input)
  // A parameter with a default value can't be told from none.
  const refusal = await cluster.settled(errorOf(calls.withDefault!(input)))
  expect(refusal).toMatchObject({ message: expect.stringContaining('call withDefault(input, {})') })
  expect(await cluster.settled(calls.withDefault!(input, {}))).toEqual(input)
})

describe('a throw', () => {
  it("the caller gets the error's name, message and plain fields, and the leader's stack", async () => {
    class FundsError extends Error {
      override name = 'FundsError'
      code = 'NO_FUNDS'
      details = { at: new Date(5), accounts: new Set(['ann']), cents: 10n }
      retry = (): void => {}
    }
    const error = await failureOf(function withdraw() {
      throw new FundsError('too little')
    })
    expect([error.name, error.message]).toEqual(['FundsError', 'too little'])
    expect({ ...error }).toEqual({
      code: 'NO_FUNDS',
      details: { at: new Date(5), accounts: new Set(['ann']), cents: 10n },
    })
    expect(error.stack).toMatch(/too little\n\s+at withdraw /)
  })

  it('a field that holds a part of the state arrives as a copy', async () => {
    const error = await failureOf((state) => {
      throw Object.assign(new Error('no'), { rows: state.rows.set(1, { cents: 2 }) })
    })
    expect(error['rows']).toEqual(new Map([[1, { cents: 2 }]]))
  })

  it.each([
    ['a string', 'no funds', 'no funds'],
    ['undefined', undefined, 'undefined'],
    ['null', null, 'null'],
    ['a symbol', Symbol('odd'), 'odd'],
    ['a plain object', { message: 'no funds', status: 402 }, 'no funds'],
  ])('%s becomes an error', async (_, thrown, text) => {
    expect(await failureOf(throwing(thrown))).toMatchObject({ name: 'Error', message: expect.stringContaining(text) })
  })

  it('a value on which every operation throws fails only its call', async () => {
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    expect((await failureOf(throwing(proxy))).name).toBe('Error')
  })

  it('a stack overflow fails only its call', async () => {
    const recurse: Table[string] = (state) => (recurse(state, null) as number) + state.count
    expect((await failureOf(recurse)).name).toBe('RangeError')
  })

  // Feature pair: transactions, failing task
  it("no input, key or error reaches the logger or the status, and a throw isn't counted as a failure", async () => {
    const secret = 'hunter2'
    const cluster = await Cluster.start(() => counter({ grow: (state, text) => (state[text] = text.repeat(200_000)) }))
    await cluster.failure('b', 'fail', secret, { idempotencyKey: secret })
    expect(cluster.counted).toEqual([])
    await cluster.failure('b', 'echo', secret, { idempotencyKey: secret })
    await cluster.failure('b', 'grow', secret, { idempotencyKey: `${secret}!` })
    await cluster.failure('b', 'echo', { [secret]: () => {} })
    await cluster.compare()
    const statuses = IDS.map((id) => cluster.node(id).status())
    expect(cluster.lines.join()).toContain('RAFT_TOO_LARGE')
    expect(inspect([cluster.lines, statuses], { depth: null, maxArrayLength: null })).not.toContain(secret)
  })
})

describe('the rules of a transaction', () => {
  it.each<[string, Table[string], RegExp]>([
    ['a stored class instance', (state) => void state.rows.set(1, new URL('file:///')), /URL/],
    ['a returned function', () => () => {}, /function/],
    ['a returned thenable', () => ({ then() {} }), /function/],
    [
      'an asynchronous function',
      async (state) => {
        await Promise.resolve()
        state.count += 1
      },
      /must be synchronous/,
    ],
  ])('%s is a TypeError', async (_, transaction, message) => {
    expect(await failureOf(transaction)).toMatchObject({ name: 'TypeError', message: expect.stringMatching(message) })
  })

  it.each<[string, (cluster: Cluster) => unknown, RegExp]>([
    ['a call', (cluster) => cluster.calls('a').add!(1), /changing called add.*call its function/],
    ['`run` of any machine', () => counter().run('add', 1), /changing called add.*call its function/],
    ["the machine's `state`", (cluster) => cluster.machine('a').state.rows.set(1, 1), /first parameter/],
  ])('%s inside a transaction is a TypeError', async (_, action, message) => {
    const cluster = new Cluster()
    const error = await failureOf(() => action(cluster), cluster)
    expect(error).toMatchObject({ name: 'TypeError', message: expect.stringMatching(message) })
  })

  it('a transaction nests another through `this`, and both fail together', async () => {
    const nesting = {
      twice(this: Table, state: never, by: number) {
        this['add']!(state, by)
        return by < 0 ? this['fail']!(state, 'negative') : this['add']!(state, by)
      },
    }
    const cluster = await Cluster.start(() => counter(nesting as never))
    expect(await cluster.call('b', 'twice', 2)).toBe(4)
    expect((await cluster.failure('b', 'twice', -1)).message).toBe('negative')
    await cluster.expectEverywhere({ count: 4 })
  })

  it('a view that has escaped its transaction can be neither used nor stored', async () => {
    let escaped = new Map()
    const cluster = await Cluster.start(() =>
      counter({ keep: (state) => void (escaped = state.rows), store: (state) => void (state.other = escaped) }),
    )
    await cluster.call('b', 'keep')
    expect(() => escaped.set(1, 1)).toThrow(TypeError)
    expect((await cluster.failure('b', 'store')).name).toBe('TypeError')
    await cluster.expectEverywhere({ rows: new Map() })
  })

  it('a field named __proto__ is an ordinary field on every member', async () => {
    const cluster = await Cluster.start(() => counter({ set: (state, [key, value]) => void (state[key] = value) }))
    await cluster.call('b', 'set', ['__proto__', { isAdmin: true }])
    await cluster.expectEverywhere([['count', 'rows', '__proto__'], undefined], ({ state }) => [
      Object.keys(state),
      state.isAdmin,
    ])
  })

  it('a transaction may read the clock and draw ids', async () => {
    const stamp: Table[string] = (state) =>
      (state.stamp = { id: crypto.randomUUID(), at: new Date(), n: Math.random() })
    const cluster = await Cluster.start(() => counter({ stamp }))
    const drawn = await cluster.call('b', 'stamp')
    await cluster.restart('c')
    await cluster.compare()
    await cluster.expectEverywhere({ stamp: drawn })
  })

  it.each(['a', 'b'])("a transaction sees the async context of no caller on '%s'", async (id) => {
    const storage = new AsyncLocalStorage<string>()
    const cluster = await Cluster.start(() => counter({ who: () => storage.getStore() ?? 'no caller' }))
    const callAs = (name: string) =>
      storage.run(name, async () => [await cluster.calls(id).who!(undefined, PATIENT), storage.getStore()])
    expect(await cluster.settled(Promise.all([callAs('ann'), callAs('bob')]))).toEqual([
      ['no caller', 'ann'],
      ['no caller', 'bob'],
    ])
  })
})

describe('inputs and results', () => {
  it("they carry the state's values, with shared references", async () => {
    const cluster = await Cluster.start()
    const shared = { at: new Date(1), text: 'a\nb\ud800' }
    const input = [shared, shared, new Map([[1n, new Set([-0.5])]]), Uint8Array.of(1), Buffer.of(2), NaN, -0, undefined]
    const result = await cluster.call('b', 'echo', input)
    expect(result).toStrictEqual(input)
    expect(result[0]).toBe(result[1])
  })

  it.each<[string, unknown, RegExp]>([
    ['an object as a key', new Map([[{}, 1]]), /key/],
    ['an object in a Set', new Set([{}]), /Set/],
    ['an array with a hole', Object.assign([], { 1: 1 }), /hole/],
    ['a class instance', new URL('file:///'), /URL/],
  ])('%s is refused by name, as an input and as a result', async (_, value, name) => {
    const cluster = await Cluster.start(() => counter({ produce: () => value }))
    const message = expect.stringMatching(name)
    const refused = { code: 'RAFT_INVALID_OPTION', outcome: 'rejected', message }
    expect(await cluster.failure('b', 'echo', value)).toMatchObject(refused)
    expect(await cluster.failure('b', 'produce')).toMatchObject({ name: 'TypeError', message })
  })

  it.each(['a', 'b'])("on '%s', neither shares an object with the state", async (id) => {
    const cluster = await Cluster.start(() => counter({ store: (state, row) => state.rows.set(1, row).get(1) }))
    const input = { cents: 1 }
    const call = cluster.calls(id).store!(input)
    input.cents = 2
    const result = await cluster.settled(call)
    result.cents = 3
    await cluster.expectEverywhere({ rows: new Map([[1, { cents: 1 }]]) })
  })

  it('a transaction that runs again gets its input unchanged', async () => {
    const inputs: unknown[] = []
    const consume: Table[string] = (state, list) => {
      inputs.push(copyValue(list))
      return add(state, list.pop())
    }
    const cluster = await Cluster.start(() => counter({ consume }, { apply: add, since: 1 }))
    cluster.isLost = (message) => message.type === 'appendEntries' && message.entries.length > 0
    const calls = [track(cluster.node('a').propose(10)), track(cluster.calls('a').consume!([1, 2]))]
    await cluster.clock.run(5)
    cluster.heal()
    expect((await cluster.endings(...calls))[1]).toBe(12)
    expect(inputs).toEqual([
      [1, 2],
      [1, 2],
    ])
  })

  it.each<[object, RegExp]>([
    [{ idempotencykey: 'k' }, /idempotencyKey/],
    [{ idempotencyKey: '' }, /0 characters/],
    [{ idempotencyKey: 'k'.repeat(257) }, /257 characters/],
    [{ idempotencyKey: 7 }, /number/],
    [{ idempotencyKey: null }, /null/],
    [{ timeoutMs: -1 }, /timeoutMs/],
  ])('the options %o are refused', async (options, message) => {
    const cluster = await Cluster.start(undefined, { ids: ['a'] })
    const error = await cluster.failure('a', 'add', 1, options)
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', message: expect.stringMatching(message) })
    await cluster.expectEverywhere({ count: 0 })
  })
})
