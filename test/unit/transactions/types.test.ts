// The types that follow from the option `transactions`. The build checks them; no function here is called.
import {
  type AnyRaftNode,
  combine,
  createStateMachine,
  memoryStorage,
  MemoryNetwork,
  type PlainStateMachine,
  RaftNode,
  TransactionError,
  type Transactions,
} from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { expect, expectTypeOf, it } from 'vitest'

interface Account {
  cents: number
}
interface Bank {
  accounts: Map<string, Account>
}

const createBank = () =>
  createStateMachine({
    initialState: { accounts: new Map<string, Account>() },
    transactions: {
      deposit(state, { to, cents }: { to: string; cents: number }) {
        expectTypeOf(state).toEqualTypeOf<Bank>()
        return (state.accounts.getOrInsert(to, { cents: 0 }).cents += cents)
      },
      audit: ({ accounts }) => ({ at: new Date(), ids: new Set(accounts.keys()) }),
      count: (state, prefix?: string) =>
        state.accounts
          .keys()
          .filter((id) => id.startsWith(prefix ?? ''))
          .toArray().length,
      page: (state, size = 10) => [...state.accounts.keys()].slice(0, size),
    },
  })

function compiles(check: (node: RaftNode) => unknown): void {
  expect(check).toBeTypeOf('function')
}

it('inputs and results are inferred without a cast', () => {
  compiles(async (node) => {
    const bank = createBank()
    const calls = bank.through(node)
    const input = { to: 'ann', cents: 1 }
    expectTypeOf(calls.deposit(input, { idempotencyKey: 'k', timeoutMs: 1 })).toEqualTypeOf<Promise<number>>()
    expectTypeOf(bank.run('deposit', input)).toEqualTypeOf<number>()
    expectTypeOf(bank.state).toEqualTypeOf<Bank>()
    // @ts-expect-error the wrong type of field
    await calls.deposit({ to: 'ann', cents: '1' })
    // @ts-expect-error no input
    await calls.deposit()
    // @ts-expect-error no such option
    await calls.deposit(input, { key: 'k' })
    // @ts-expect-error no such transaction
    await calls.withdraw()
    // @ts-expect-error no such transaction
    bank.run('withdraw')
    // @ts-expect-error no input
    bank.run('deposit')
  })
})

it('a transaction may have no input, or an optional one', () => {
  compiles(async (node) => {
    const bank = createBank()
    const calls = bank.through(node)
    expectTypeOf(await calls.audit()).toEqualTypeOf<{ at: Date; ids: Set<string> }>()
    expectTypeOf(bank.run('audit').ids).toEqualTypeOf<Set<string>>()
    await calls.audit(undefined, { timeoutMs: 1 })
    // @ts-expect-error the options come second
    await calls.audit({ timeoutMs: 1 })
    expectTypeOf([await calls.count(), await calls.count('a'), bank.run('count')]).toEqualTypeOf<number[]>()
    await calls.count(undefined, { timeoutMs: 1 })
    // @ts-expect-error the wrong type of input
    await calls.count(1)
    await calls.page()
    await calls.page(5)
  })
})

it("a call's second argument is its options, even if the transaction has a further parameter", () => {
  compiles(async (node) => {
    const { add } = createStateMachine({
      initialState: { count: 0 },
      transactions: { add: (state, by: number, times = 1) => (state.count += by * times) },
    }).through(node)
    await add(1, { timeoutMs: 1 })
    // @ts-expect-error no options
    await add(1, 2)
  })
})

it("an asynchronous transaction can't be called, and the others still can", () => {
  compiles(async (node) => {
    const calls = createStateMachine({
      initialState: { count: 0 },
      transactions: {
        read: (state) => state.count,
        add: async (state) => ++state.count,
        sometimes: (state) => (state.count > 0 ? Promise.resolve(1) : 0),
      },
    }).through(node)
    await calls.read()
    // @ts-expect-error asynchronous
    await calls.add()
    // @ts-expect-error sometimes asynchronous
    await calls.sometimes()
  })
})

it('results of any type are kept', () => {
  compiles((node) => {
    const calls = createStateMachine({
      initialState: { value: null as unknown },
      transactions: {
        unknown: (state) => state.value,
        any: (_, text: string) => JSON.parse(text),
        never(): never {
          throw new Error('always')
        },
        void(state, value: unknown) {
          state.value = value
        },
        object: (): object => ({}),
        union: (state) => (state.value ? { isSet: true as const } : null),
      },
    }).through(node)
    expectTypeOf(calls.unknown()).toEqualTypeOf<Promise<unknown>>()
    expectTypeOf(calls.any('1')).resolves.toBeAny()
    expectTypeOf(calls.never()).toEqualTypeOf<Promise<never>>()
    expectTypeOf(calls.void(1)).toEqualTypeOf<Promise<void>>()
    expectTypeOf(calls.object()).toEqualTypeOf<Promise<object>>()
    expectTypeOf(calls.union()).toEqualTypeOf<Promise<{ isSet: true } | null>>()
  })
})

it('a transaction calls another through `this`', () => {
  compiles((node) => {
    const calls = createStateMachine({
      initialState: { count: 0 },
      transactions: {
        add(state, by: number) {
          return (state.count += by)
        },
        twice(state, by: number): number {
          // @ts-expect-error the wrong type of input
          this.add(state, 'one')
          this.add(state, by)
          return this.add(state, by)
        },
      },
    }).through(node)
    expectTypeOf(calls.twice(1)).toEqualTypeOf<Promise<number>>()
  })
})

it('a table may be declared apart from the call', () => {
  compiles((node) => {
    const initialState: Bank = { accounts: new Map() }
    const checked = { has: (state, id: string) => state.accounts.has(id) } satisfies Transactions<Bank>
    const annotated = { size: (state: Bank) => state.accounts.size }
    const calls = createStateMachine({ initialState, transactions: { ...checked, ...annotated } }).through(node)
    expectTypeOf(calls.has('ann')).toEqualTypeOf<Promise<boolean>>()
    expectTypeOf(calls.size()).toEqualTypeOf<Promise<number>>()
    // @ts-expect-error the table needs another state
    createStateMachine({ initialState: { count: 0 }, transactions: annotated })
  })
})

it('`through` accepts the node of a lone state machine, of `combine` and of `openCluster`', () => {
  compiles(async () => {
    const bank = createBank()
    const options = { id: 'a', transport: new MemoryNetwork().transport('a'), ...memoryStorage() }
    const lone = new RaftNode({ ...options, stateMachine: bank })
    await bank.through(lone).audit()
    expectTypeOf(lone).toExtend<AnyRaftNode>()

    const hits = createStateMachine({ initialState: { count: 0 }, apply: (state, by: number) => (state.count += by) })
    const combined = combine({ bank, hits })
    const node = new RaftNode({ ...options, stateMachine: combined })
    expectTypeOf(combined.parts.bank.through(node).count()).toEqualTypeOf<Promise<number>>()
    expectTypeOf((await combined.through(node).hits.propose(1)).result).toEqualTypeOf<number>()

    const cluster = await openCluster({ states: { bank } })
    expectTypeOf(cluster.state('bank').machine.through(cluster.node).count()).toEqualTypeOf<Promise<number>>()
    // @ts-expect-error a cluster is no node
    bank.through(cluster)
  })
})

it('beside `apply`, commands and calls both keep their types', () => {
  compiles(async () => {
    const machine = createStateMachine({
      initialState: { count: 0 },
      version: 2,
      since: 2,
      apply: (state, command: { by: number }) => `${(state.count += command.by)}`,
      addsData: ({ by }) => by > 0,
      migrations: { 2: (state) => void (state.count += 1) },
      digest: (state) => `${state.count}`,
      transactions: { add: (state, by: number) => (state.count += by) },
    })
    const transport = new MemoryNetwork().transport('a')
    const node = new RaftNode({ id: 'a', transport, ...memoryStorage(), stateMachine: machine })
    expectTypeOf((await node.propose({ by: 1 })).result).toEqualTypeOf<string>()
    expectTypeOf(await machine.through(node).add(1)).toEqualTypeOf<number>()
  })
})

it("the fields of a transaction's error can be read", () => {
  compiles(() => {
    const error: unknown = null
    if (error instanceof TransactionError) expectTypeOf(error['code']).toBeUnknown()
  })
})

it('a state machine without transactions keeps the types of the previous release', () => {
  compiles(() => {
    const initialState = { count: 0 }
    type Counter = PlainStateMachine<typeof initialState, number, number>
    const inferred = createStateMachine({ initialState, apply: (state, by: number) => (state.count += by) })
    expectTypeOf(inferred).toEqualTypeOf<Counter>()
    const delayed = createStateMachine({ initialState, apply: async (state, by: number) => (state.count += by) })
    expectTypeOf(delayed).toEqualTypeOf<Counter>()
    const explicit = createStateMachine<typeof initialState, number, number>({
      initialState,
      apply: (state, by) => (state.count += by),
    })
    expectTypeOf(explicit).toEqualTypeOf<Counter>()
    const untyped = createStateMachine({ initialState, apply: (_, command) => command })
    expectTypeOf(untyped).toEqualTypeOf<PlainStateMachine<typeof initialState, unknown, unknown>>()
    const hooked = createStateMachine({
      initialState,
      apply: (state, by: number) => (state.count += by),
      beforePropose: (by) => Math.round(by),
    })
    expectTypeOf(hooked.state).toEqualTypeOf<typeof initialState>()
    expectTypeOf<ReturnType<typeof createStateMachine<typeof initialState, number, number>>>().toEqualTypeOf<Counter>()
    // @ts-expect-error neither `apply` nor transactions
    createStateMachine({ initialState })
  })
})
