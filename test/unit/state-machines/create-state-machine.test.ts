import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { createStateMachine, type PlainStateMachine, type SnapshotMeta } from '../../../src/index.js'
import { harnessSignal } from '../../../src/testing/states/harness-signal.js'

type State = Record<string, unknown>
type Machine = PlainStateMachine<State, (state: State) => unknown, unknown>

const context = { index: 1, term: 1, timestamp: 0, signal: new AbortController().signal }
const meta = {} as SnapshotMeta

/** Returns a state machine whose commands are functions that change the state. */
const machineOf = (initialState: State = {}): Machine =>
  createStateMachine({ initialState, apply: (state, change: (state: State) => unknown) => change(state) })

function holding(value: unknown): Machine {
  const machine = machineOf()
  machine.apply((state) => (state['value'] = value), context)
  return machine
}

async function restored(from: Machine, into: Machine = machineOf()): Promise<State> {
  await into.restore(await from.snapshot(context), meta)
  return into.state
}

async function* streamOf(...chunks: Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks
}

describe('createStateMachine', () => {
  it('createStateMachine gives each state machine its own copy of the initial state', () => {
    const initialState = { names: new Set<string>() }
    const options = { initialState, apply: (state: typeof initialState, name: string) => state.names.add(name).size }
    const one = createStateMachine(options)
    const other = createStateMachine(options)
    expect(one.apply('ann', context)).toBe(1)
    expect([one, other].map(({ state }) => state.names.size)).toEqual([1, 0])
    expect(initialState.names.size).toBe(0)
  })

  it('a createStateMachine snapshot captures the state when snapshot() is called, before any chunk is read', async () => {
    const machine = holding(Uint8Array.of(1))
    const other = machineOf()
    const chunks = machine.snapshot(context)
    machine.apply((state) => (state['value'] as Uint8Array).fill(2), context)
    await other.restore(await chunks, meta)
    expect(other.state).toEqual({ value: Uint8Array.of(1) })
  })

  it('createStateMachine restores any supported value unchanged', async () => {
    const all = { withBigInt: true, withDate: true, withMap: true, withSet: true, withNullPrototype: true }
    const property = fc.property(fc.anything({ ...all, maxDepth: 2 }), async (value) => {
      expect(await restored(holding(value))).toStrictEqual({ value })
    })
    await fc.assert(property)
  })

  it.each([
    ['-0, NaN and undefined', [-0, Number.NaN, undefined, { field: undefined }]],
    ['half of a surrogate pair', { ['😀'.slice(0, 1)]: '😀'.slice(1) }],
    ['a byte order mark', `\ufeff${'x'.repeat(100)}`],
    ['the key __proto__', JSON.parse('{"__proto__":{"admin":true},"toJSON":1}') as unknown],
    ['more than fits a chunk', 'x'.repeat(70_000)],
    ['a Buffer as a Buffer', [Buffer.from('ab'), Uint8Array.of(1)]],
    ['an array with holes', Object.assign(new Array(5), { 1: undefined, 3: { a: 1 } })],
    ['an array with named properties', /(?<letter>b)/.exec('ab')],
  ])('createStateMachine restores %s unchanged from a snapshot', async (_, value) => {
    expect(await restored(holding(value))).toStrictEqual({ value })
  })

  it('createStateMachine restores an object with a null prototype without giving it a prototype', async () => {
    expect(Object.getPrototypeOf((await restored(holding(Object.create(null))))['value'])).toBeNull()
  })

  it('createStateMachine restores a Map that was created in another JavaScript realm', async () => {
    const value: unknown = runInNewContext('new Map([[1, [{ a: 2 }]]])')
    expect(await restored(holding(value))).toEqual({ value: new Map([[1, [{ a: 2 }]]]) })
  })

  it('createStateMachine preserves shared references across a restore, even in a long cycle', {
    tags: 'slow',
  }, async () => {
    const last: State = {}
    let first = last
    for (let link = 0; link < 20_000; link++) first = { next: first }
    last['next'] = first
    const [one, other] = (await restored(holding([first, last])))['value'] as State[]
    expect(other?.['next'] === one).toBe(true)
  })

  it.each([
    ['state.value.list[1] is a URL', { list: [0, new URL('file:///')] }],
    ['state.value[…].run is a function', new Map([['secret', { run() {} }]])],
    ['state.value is an Int32Array', Int32Array.of(1)],
    ['state.value is a Cache', new (class Cache extends Map {})()],
    ['state.value is an object with inherited fields', Object.create({ a: 1 }) as unknown],
    ['state.value.3 is a function', Object.assign([], { 3: () => {} })],
    ["state.value has the accessor or hidden property 'a'", Object.defineProperty([], 'a', { value: 1 })],
    ["state.value has the property 'a'", Object.assign(new Map(), { a: 1 })],
    ['state.value has a symbol as a key', { [Symbol('a')]: 1 }],
    [
      "state.value has the accessor or hidden property 'a'",
      Object.defineProperty({}, 'a', { get: () => 1, enumerable: true }),
    ],
  ])('createStateMachine refuses a snapshot when %s', (message, value) => {
    expect(() => holding(value).snapshot({ ...context, signal: harnessSignal() })).toThrow(message)
  })

  it.each([
    ['initialState is 0: use an object literal', { initialState: 0 }],
    ['initialState.rules.name is a RegExp', { initialState: { rules: { name: /a/ } } }],
    ['apply is undefined', { apply: undefined }],
    ['digest is 1', { digest: 1 }],
    ['beforePropose is 1', { beforePropose: 1 }],
    ["unknown option of createStateMachine 'state'", { state: {} }],
  ])('createStateMachine rejects invalid options with "%s"', (message, wrong) => {
    expect(() => createStateMachine({ initialState: {}, apply() {}, ...wrong } as never)).toThrow(message)
  })

  it('a createStateMachine restore keeps the old state if the snapshot has another format or its stream fails at the end', async () => {
    const machine = holding('old')
    for (const foreign of [Buffer.from('{"count":1}'), Uint8Array.of(0x93, 1, 0x90, 0x91, 0x91, 0)]) {
      await expect(machine.restore(streamOf(foreign), meta)).rejects.toMatchObject({ code: 'RAFT_VERSION' })
    }
    async function* failing(): AsyncGenerator<Uint8Array> {
      yield* await holding('new').snapshot(context)
      throw new Error('bad checksum')
    }
    await expect(machine.restore(failing(), meta)).rejects.toThrow('bad checksum')
    expect(machine.state).toEqual({ value: 'old' })
  })

  it('restoring an older createStateMachine snapshot initializes newly added fields, but leaves deleted fields deleted', async () => {
    const old = machineOf({ kept: 1, deleted: 1 })
    old.apply((state) => delete state['deleted'] && Object.assign(state, { kept: 2, early: 2 }), context)
    const upgraded = machineOf({ kept: 1, deleted: 1, early: 1, added: [1] })
    expect(await restored(old, upgraded)).toEqual({ kept: 2, early: 2, added: [1] })
  })

  it('restoring an older createStateMachine snapshot gives the same field order as replaying the log', async () => {
    const old = machineOf({ a: 1, z: 1 })
    const replayed = machineOf({ a: 1, added: 1, z: 1 })
    for (const machine of [old, replayed]) machine.apply((state) => (state['late'] = 1), context)
    const state = await restored(old, machineOf({ a: 1, added: 1, z: 1 }))
    expect(Object.keys(state)).toEqual(Object.keys(replayed.state))
  })

  it('a createStateMachine restore keeps the position of a field that was deleted and set again', async () => {
    const machine = machineOf({ a: 1, z: 1 })
    machine.apply((state) => delete state['a'] && (state['a'] = 2), context)
    expect(Object.keys(await restored(machine, machineOf({ a: 1, z: 1 })))).toEqual(['z', 'a'])
  })

  it('createStateMachine restores into the same state object, so a spread copy of the state machine stays current', async () => {
    const source = machineOf()
    const inner = holding('old')
    source.apply((state) => (state['self'] = state), context)
    const wrapper = { ...inner }
    await restored(source, wrapper)
    expect(wrapper.state).toBe(inner.state)
    expect(Object.keys(wrapper.state)).toEqual(['self'])
    expect(wrapper.state['self']).toBe(wrapper.state)
  })

  it('createStateMachine restores a Buffer and a sparse array from fixed snapshot bytes', async () => {
    const machine = machineOf()
    const stored = '93b368656c696f732d726166742f73746174652f3190939300a1769200019408a131920002039207c40106'
    await machine.restore(streamOf(Buffer.from(stored, 'hex')), meta)
    expect(machine.state).toStrictEqual({ v: Object.assign(new Array(3), { 1: Buffer.of(6) }) })
  })

  it('createStateMachine restores Map, Set, Date, bigint and other values from fixed snapshot bytes', async () => {
    const machine = machineOf()
    const stored =
      '93b368656c696f732d726166742f73746174652f3191a576616c7565979300a576616c7565920001' +
      '950292000292000392000492000593039202a1319200069205059206c401069101930491019203a8225c756438303022'
    await machine.restore(streamOf(Buffer.from(stored, 'hex')), meta)
    const value = [new Map([[1n, new Set([undefined, '\ud800'])]]), new Date(5), Uint8Array.of(6), Object.create(null)]
    expect(machine.state).toStrictEqual({ value })
  })

  it('createStateMachine exposes its version and beforePropose options, and calls its digest option with the current state', async () => {
    const machine = createStateMachine({
      initialState: { count: 0 },
      apply: (state, by: number) => (state.count += by),
      version: 2,
      beforePropose: (by) => Math.abs(by),
      digest: (state, { version }) => `${version}:${state.count}`,
    })
    await machine.apply(3, context)
    const seen = [machine.version, machine.beforePropose?.(-1, { version: 2 }), machine.digest?.({ version: 2 })]
    expect(seen).toEqual([2, 1, '2:3'])
    expect(Object.keys(machineOf())).toEqual(['state', 'apply', 'snapshot', 'restore'])
  })
})
