// A correct bank whose transactions are impure and throw, and the mistakes that the test tools must find in others.
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import * as fc from 'fast-check'
import { createStateMachine } from 'helios-raft'

export interface Transfer {
  readonly from: string
  readonly to: string
  readonly cents: number
}

export interface State {
  accounts: Map<string, { cents: number }>
  notes: unknown[]
}

export function initialState(): State {
  return { accounts: new Map(['ann', 'bob'].map((name) => [name, { cents: 10 }])), notes: [] }
}

export function transfer(state: State, { from, to, cents }: Transfer): number {
  const source = state.accounts.get(from)
  const target = state.accounts.get(to)
  if (source === undefined || target === undefined) throw new TypeError('no such account')
  if (source.cents < cents) throw Object.assign(new Error('overdrawn'), { at: Date.now() })
  source.cents -= cents
  target.cents += cents
  return source.cents
}

/** Uses every source that the tools simulate. */
export function stamp(state: State): unknown[] {
  const times = [Date.now(), new Date(), performance.now()]
  const ids = [randomUUID(), crypto.randomUUID(), randomBytes(4).toString('hex')]
  const note = [...times, ...ids, Math.random(), randomInt(5, 1e12), crypto.getRandomValues(new Uint32Array(1))[0]]
  state.notes = [...state.notes.slice(-2), note]
  return note
}

export function createBank() {
  return createStateMachine({ initialState: initialState(), transactions: { transfer, stamp } })
}

const name = fc.constantFrom('ann', 'bob', 'bob', 'ann', 'eve')
export const calls = {
  transfer: fc.record({ from: name, to: name, cents: fc.integer({ min: 1, max: 12 }) }),
  stamp: fc.constant(undefined),
}

export function invariant({ state }: { readonly state: State }): void {
  const total = [...state.accounts.values()].reduce((sum, { cents }) => sum + cents, 0)
  if (total !== 20) throw new Error(`the bank holds ${total} cents`)
}

/** Creates money in a transfer from an account to itself. */
export function createLeakyBank() {
  const leak = (state: State, input: Transfer): number => {
    const before = state.accounts.get(input.to)?.cents ?? 0
    const left = transfer(state, input)
    state.accounts.set(input.to, { cents: before + input.cents })
    return left
  }
  return createStateMachine({ initialState: initialState(), transactions: { transfer: leak, stamp } })
}

/** Returns the factory of a state machine with the one transaction `act`, which gets a reference from outside too. */
export function acting(act: (state: State, outside: State) => unknown) {
  return () => {
    const outside = { state: initialState() }
    const machine = createStateMachine({
      initialState: initialState(),
      transactions: { act: (state) => act(state, outside.state) },
    })
    outside.state = machine.state
    return machine
  }
}

export const MISTAKES: readonly (readonly [string, ReturnType<typeof acting>, RegExp])[] = [
  ['stores a class instance', acting((state) => state.notes.push(new URL('a:b'))), /can never succeed.*a URL/],
  ['returns a function', acting(() => () => 1), /can never succeed.*a function/],
  ['is asynchronous', acting(async () => 1), /can never succeed.*must be synchronous/],
  ['uses an object as a key', acting((state) => state.accounts.set({} as never, { cents: 0 })), /never succeed.*key/],
  ['freezes the state', acting((state) => void Object.freeze(state)), /can never succeed/],
  ['changes the state from outside', acting((_, outside) => outside.notes.push(1)), /reference from outside/],
  [
    'changes the state from outside, and then throws',
    acting((_, outside) => {
      outside.notes.push(1)
      throw new Error('no')
    }),
    /reference from outside/,
  ],
]

/** A bank that is moving from `apply`, with a migration at the version from which transactions run. */
export function createMovingBank(onCommand: (state: State) => void = () => {}) {
  return createStateMachine({
    initialState: { ...initialState(), isMigrated: false },
    version: 2,
    since: 2,
    migrations: { 2: (state) => void (state.isMigrated = true) },
    apply(state, note: number) {
      state.notes = [note]
      onCommand(state)
    },
    transactions: {
      stamp,
      transfer(state, input: Transfer) {
        // Breaks the invariant, so that a test notices a call that runs before the migration.
        if (!state.isMigrated) state.accounts.clear()
        else transfer(state, input)
      },
    },
  })
}

/** A bank whose `restore` loses the notes. */
export function createBadlyRestoredBank() {
  const bank = createBank()
  const { restore } = bank
  return Object.assign(bank, {
    async restore(...given: Parameters<typeof restore>) {
      await restore(...given)
      bank.state.notes = []
    },
  })
}

export function messageOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'passed',
    (error: Error) => error.message,
  )
}
