// The harness warns of mistakes that change data although all replicas agree, and not of the correct alternatives.
// Each text is emitted once in a process, so this file needs one of its own, as long tests have.
import { json } from 'node:stream/consumers'
import * as fc from 'fast-check'
import { combine, createStateMachine, DueQueue } from 'helios-raft'
import { simulate } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import type { AnyStateMachine } from '../../../../src/interfaces/state-machine-types.js'
import { recordWarnings } from '../../../support/process-warnings.js'
import { caseOutcome, proposals } from './harness.js'

const SAME_STATE = 'all nodes hold the same state'

class Account {
  balance = 0
  readonly #history: number[] = []
  deposit(): void {
    this.#history.push(this.balance++)
  }
}

class Connection {
  static count = 0
  readonly id = Connection.count++
}

/** Its snapshot omits the account's history. */
class Bank {
  readonly connection = new Connection()
  account = new Account()
  apply(): void {
    this.account.deposit()
  }
  snapshot(): Uint8Array {
    return Buffer.from(JSON.stringify(this.account))
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.account = Object.assign(new Account(), await json(chunks))
  }
}

class Reply {
  readonly user: object
  constructor(user: object) {
    this.user = user
  }
}

const returning = (resultOf: (user: object) => unknown) => () =>
  createStateMachine({
    initialState: { users: new Map<number, object>() },
    apply({ users }) {
      const user = { id: users.size }
      users.set(user.id, user)
      return resultOf(user)
    },
  })

async function simulatedWarnings(stateMachine: () => AnyStateMachine, command: unknown, options: object = {}) {
  return (await simulate({ stateMachine, workload: proposals(command), seed: 1, ...options })).warnings
}

it.each<[string, () => AnyStateMachine, string]>([
  ['a snapshot that omits a field of an instance', () => new Bank(), '`Account.#history`'],
  ['an instance that refers to the state', returning((user) => new Reply(user)), 'the state also holds'],
])('testStateMachine and simulate pass %s with a warning', async (_, create, text) => {
  const warnings = recordWarnings()
  const expected = [expect.stringContaining(text)]
  const command = { by: 1 }
  expect(await caseOutcome(SAME_STATE, create, { command: fc.constant(command) })).toBe('passed')
  expect(warnings).toEqual(expected)
  expect(await simulatedWarnings(create, command)).toEqual(expected)
  expect(await simulatedWarnings(() => combine({ only: create() }), { part: 'only', command })).toEqual(expected)
})

it.each<[string, () => AnyStateMachine, object]>([
  ['a field of an instance that the digest omits', () => new Bank(), { digest: (bank: Bank) => bank.account.balance }],
  ['plain data that the state also holds', returning((user) => ({ user })), {}],
  ['an instance that refers to a frozen record', returning((user) => new Reply(Object.freeze(user))), {}],
])("simulate doesn't warn of %s", async (_, create, options) => {
  expect(await simulatedWarnings(create, true, options)).toEqual([])
})

it('testStateMachine and simulate pass a plain result that later commands change, without a warning', async () => {
  const create = () =>
    createStateMachine({
      initialState: { account: { cents: 0n } },
      apply({ account }) {
        account.cents += 10n
        return account
      },
    })
  const warnings = recordWarnings()
  for (const name of [SAME_STATE, 'a result does not change when later commands are applied']) {
    expect(await caseOutcome(name, create, { command: fc.constant(1) })).toBe('passed')
  }
  expect(warnings).toEqual([])
  expect(await simulatedWarnings(create, 1)).toEqual([])
})

it('simulate warns of random numbers in a field that the digest omits', async () => {
  const create = () =>
    createStateMachine({
      initialState: { count: 0, id: 0 },
      apply: (state) => void (state.id = Math.random()),
      digest: ({ count }) => String(count),
    })
  const digest = ({ state }: ReturnType<typeof create>) => state.count
  expect(await simulatedWarnings(create, 1, { digest })).toEqual([
    expect.stringMatching(/Math.random.*all of the state/),
  ])
})

class Deadline {
  due = new DueQueue(Number)
  apply(_: unknown, { index }: { index: number }): void {
    this.due.remove('only', this.due.next() ?? 0)
    this.due.add('only', index)
  }
  snapshot(): Uint8Array {
    return Buffer.from(JSON.stringify(this.due.next()))
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const at = (await json(chunks)) as number | null
    this.due = new DueQueue(Number)
    if (at !== null) this.due.add('only', at)
  }
}

it("simulate doesn't warn of the internals of a restored DueQueue", async () => {
  expect(await simulatedWarnings(() => new Deadline(), 1)).toEqual([])
})

class Document {
  [field: string]: number
}

/** Like a library's object, its document has many fields that a restore resets. Which ones depends on the commands. */
class Editor {
  document = new Document()
  apply(field: number): void {
    this.document[`field${field}`] = 1
  }
  snapshot(): Uint8Array {
    return Buffer.from('null')
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await json(chunks)
    this.document = new Document()
  }
}

it('testStateMachine lists the differing fields of all runs in one warning, and simulate adds only new ones', async () => {
  const warnings = recordWarnings()
  expect(await caseOutcome(SAME_STATE, () => new Editor(), { command: fc.nat(20) })).toBe('passed')
  expect(warnings).toEqual([expect.stringContaining('`Document.field0`')])
  for (const field of [0, 21, 21]) expect(await simulatedWarnings(() => new Editor(), field)).toHaveLength(1)
  expect(warnings.slice(1).map(fieldsIn)).toEqual([['Document.field21']])
})

/** Returns a state machine with an instance of each class, whose fields `apply` changes and a restore resets. */
function forgetting(classes: Record<string, new () => object>): object {
  const instances = () => Object.fromEntries(Object.entries(classes).map(([holder, Type]) => [holder, new Type()]))
  return {
    ...instances(),
    apply(this: Record<string, Record<string, number>>): void {
      for (const holder of Object.keys(classes)) {
        for (const field of Object.keys(this[holder]!)) this[holder]![field] = 1
      }
    },
    snapshot: () => Buffer.from('null'),
    async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      await json(chunks)
      Object.assign(this, instances())
    },
  }
}

it('testStateMachine warns of each of two state machines that lose different fields of `state`', async () => {
  class Order {
    buyer = 0
  }
  class Invoice {
    payer = 0
  }
  const warnings = recordWarnings()
  for (const state of [Order, Invoice]) {
    expect(await caseOutcome(SAME_STATE, () => forgetting({ state }))).toBe('passed')
  }
  expect(warnings.map(fieldsIn)).toEqual([['Order.buyer'], ['Invoice.payer']])
})

it("many differing fields of one instance don't hide a field of another", async () => {
  class Index {
    a = 0
    b = 0
    c = 0
    d = 0
    e = 0
    f = 0
  }
  class Ledger {
    total = 0
  }
  const warnings = recordWarnings()
  expect(await caseOutcome(SAME_STATE, () => forgetting({ index: Index, ledger: Ledger }))).toBe('passed')
  expect(warnings.map(fieldsIn)).toEqual([[...Array.from('abcdef', (key) => `Index.${key}`), 'Ledger.total']])
})

function fieldsIn(warning: string): string[] {
  return warning.match(/(?<=`)\w+\.\w+(?=`)/g) ?? []
}
