// What `createStateMachine` and a node's start refuse for transactions, and `run` for unit tests.
import { bytesCodec, type Codec, combine, createStateMachine, jsonCodec, TransactionError } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../support/test-cluster.js'
import { Cluster } from './cluster.js'
import { add, counter, type CounterState } from './counter.js'

const refusal = (code: string, message: RegExp) =>
  expect.objectContaining({ code, message: expect.stringMatching(message) })

describe('createStateMachine', () => {
  it.each<[string, object, RegExp]>([
    ['a list as the table', { transactions: [add] }, /use an object of functions/],
    ['a class instance as the table', { transactions: new (class Bank {})() }, /use an object of functions/],
    ['a transaction that is no function', { transactions: { add: 1 } }, /transactions\.add/],
    ['a transaction named then', { transactions: { then: add } }, /rename it/],
    ['`apply` without `since`', { apply: add, version: 2 }, /need `since`/],
    ['`apply` that is added to running transactions', { apply: add }, /have run already.*`since: 1`/],
    ['`since` above `version`', { apply: add, since: 2 }, /raise `version`/],
    ['`since` of 0', { apply: add, since: 0 }, /since/],
    ['`beforePropose` without `apply`', { beforePropose: add }, /only for the commands/],
    ['`addsData` without `apply`', { addsData: add }, /only for the commands/],
    [
      '`since` without transactions',
      { transactions: undefined, apply: add, since: 1 },
      /needs the option transactions/,
    ],
    ['a misspelt setting of the keys', { idempotencyKeys: { ttl: 1 } }, /ttlMs/],
    ['null as the settings of the keys', { idempotencyKeys: null }, /ttlMs, maxBytes/],
    ['a time of 0', { idempotencyKeys: { ttlMs: 0 } }, /idempotencyKeys\.ttlMs/],
    ['an infinite time', { idempotencyKeys: { ttlMs: Infinity } }, /idempotencyKeys\.ttlMs/],
    ['a budget above 2 GiB', { idempotencyKeys: { maxBytes: 2 ** 31 + 1 } }, /at most 2147483648/],
    ['a `concurrentSnapshots` that is no boolean', { concurrentSnapshots: 'yes' }, /concurrentSnapshots/],
    ['a `digest` that is no function', { digest: 'sha256' }, /digest/],
    ['a `beforePropose` that is no function', { apply: add, since: 1, beforePropose: true }, /beforePropose/],
    ['an `addsData` that is no function', { apply: add, since: 1, addsData: true }, /addsData/],
    ['a Map as the initial state', { initialState: new Map() }, /initialState/],
  ])('%s is refused', (_, options, message) => {
    expect(() => counter({}, options)).toThrow(refusal('RAFT_INVALID_OPTION', message))
  })
})

describe('the codec', () => {
  const onlyKnownFields: Codec<any> = { encode: ({ type }) => jsonCodec.encode({ type }), decode: jsonCodec.decode }
  const latin1: Codec<unknown> = {
    encode: (command) => Buffer.from(JSON.stringify(command), 'latin1'),
    decode: (bytes) => JSON.parse(Buffer.from(bytes).toString('latin1')),
  }

  it.each([
    ['refuses objects', bytesCodec],
    ['drops unknown fields', onlyKnownFields],
    ['changes text', latin1],
  ])('one that %s is refused at the start, alone and in `combine`', async (_, codec) => {
    for (const machine of [counter(), combine({ x: counter() })]) {
      const error = await errorOf(new Cluster().boot('a', machine, { codec }))
      expect(error).toEqual(refusal('RAFT_INVALID_OPTION', /batch of transactions.*msgpackCodec or jsonCodec/))
    }
  })
})

describe('run', () => {
  it('a transaction changes the state, and its input and result are copies', () => {
    const machine = counter({ store: (state, row) => state.rows.set(1, row).get(1) })
    const row = { cents: 1 }
    machine.run('store', row).cents = 2
    row.cents = 3
    expect(machine.state.rows).toEqual(new Map([[1, { cents: 1 }]]))
  })

  it('a throw arrives as it does for a call, and changes nothing', () => {
    const machine = counter({ spoil: (state) => (add(state, 1), state.rows.get(1).cents) })
    expect(() => machine.run('spoil')).toThrow(TransactionError)
    expect(machine.state.count).toBe(0)
  })

  it('an unknown name, and an input that no call could carry, are refused', () => {
    expect(() => counter().run('ad', 1)).toThrow(refusal('RAFT_INVALID_OPTION', /no transaction 'ad'.*add/))
    expect(() => counter().run('echo', add)).toThrow(refusal('RAFT_INVALID_OPTION', /function/))
  })

  it('it is refused while a node runs the state machine', async () => {
    const cluster = await Cluster.start(undefined, { ids: ['a'] })
    expect(() => cluster.machine('a').run('add', 1)).toThrow(refusal('RAFT_LOCKED', /through/))
    await cluster.expectEverywhere({ count: 0 })
  })

  it("what it has changed before the first start enters the log as the leader's initial values", async () => {
    const cluster = await Cluster.start(() => {
      const machine = counter()
      machine.run('add', 5)
      return machine
    })
    await cluster.restart('b', counter())
    await cluster.expectEverywhere({ count: 5 })
  })

  it('it finds the state that a new cluster has after its migrations', () => {
    const machine = createStateMachine({
      initialState: { count: 1, rows: new Map() } as CounterState,
      version: 2,
      migrations: { 2: (state) => void (state.count *= 100) },
      transactions: { add },
    })
    expect([machine.run('add', 1), machine.run('add', 1)]).toEqual([101, 102])
  })

  it('a node refuses a state that it has migrated, because the log would never migrate it', async () => {
    const machine = counter({}, { version: 2, migrations: { 2: (state: CounterState) => add(state, 1) } })
    machine.run('add', 1)
    const error = await errorOf(new Cluster().boot('a', machine))
    expect(error).toEqual(refusal('RAFT_INVALID_OPTION', /`run` has migrated.*new state machine/))
  })
})
