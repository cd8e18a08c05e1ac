// testStateMachine warns of ordinary JavaScript mistakes, and of nothing in the correct programs that resemble them.
import * as fc from 'fast-check'
import { combine, createStateMachine, msgpackCodec } from 'helios-raft'
import { testStateMachine } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import type { AnyStateMachine } from '../../../../src/interfaces/state-machine-types.js'
import { collect } from '../../../../src/testing/suites/snapshot-fixture.js'
import { Counter } from '../../../support/counter.js'
import { recordWarnings } from '../../../support/process-warnings.js'

interface State {
  value: unknown
}

async function warningsOf(create: () => AnyStateMachine, command: unknown): Promise<string[]> {
  const warnings = recordWarnings()
  await testStateMachine(create, { command: fc.constant(command), seed: 1, numRuns: 3 })
  return warnings
}

function plain<Command>(apply: (state: State, command: Command) => unknown) {
  return () => createStateMachine<State, Command, unknown>({ initialState: { value: 0 }, apply })
}

class TextLength extends Counter {
  override apply = (body: number | Buffer): number => {
    this.total += body.toString().length
    return 0
  }
}

it('testStateMachine ignores a version that apply changes', { tags: 'slow' }, async () => {
  class Edits extends Counter {
    get version(): number {
      return this.total + 1
    }
  }
  expect(await warningsOf(() => new Edits(), 1)).toEqual([])
})

it.each([
  ['result', plain((_, body: Buffer) => body.toString())],
  ['plain state', plain((state, body: Buffer) => void (state.value = body.toString()))],
  ['snapshot', () => new TextLength()],
])(
  'testStateMachine warns once of a Buffer whose decoded form gives another %s',
  { tags: 'slow' },
  async (name, create) => {
    expect(await warningsOf(create, Buffer.from(name))).toEqual([
      expect.stringMatching(/Buffer.*Uint8Array.*Buffer\.from/),
    ])
  },
)

it('testStateMachine warns of a command that relies on an undefined field', { tags: 'slow' }, async () => {
  const create = plain((state, patch: object) => void Object.assign(state, patch))
  expect(await warningsOf(create, { value: undefined, id: 1 })).toEqual([expect.stringContaining('value: undefined')])
})

const createReducer = plain((state, value) => ({ ...state, value }))

it('testStateMachine warns once of a reducer', { tags: 'slow' }, async () => {
  expect(await warningsOf(createReducer, 1)).toEqual([expect.stringMatching(/a new state.*in place/)])
})

it('testStateMachine names the part that is a reducer, and not a similar one that gets no command', {
  tags: 'slow',
}, async () => {
  const create = () => combine({ idle: plain(() => null)(), cart: createReducer() })
  expect(await warningsOf(create, { part: 'cart', command: 1 })).toEqual([expect.stringContaining("the part 'cart'")])
})

it.each([
  ['converts its bytes', plain((state, { body }: { body: Buffer }) => (state.value = Buffer.from(body).toString()))],
  ['stores its command', plain((state, command) => void (state.value = structuredClone(command)))],
  ['returns the previous state', plain((state) => ({ value: (state.value = Number(state.value) + 1) - 1 }))],
  ['only returns a copy of the state', plain((state) => ({ ...state }))],
  ['returns the state with a refusal', plain((state) => ({ ok: false, ...state }))],
  ['refuses every command', plain(() => ({ ok: false }))],
])("testStateMachine doesn't warn of an apply that %s", { tags: 'slow' }, async (name, create) => {
  // Each text is emitted once in a process, so a name of its own keeps another test from hiding a warning.
  const part = name.replaceAll(' ', '-')
  const command = { body: Buffer.from(name), note: undefined }
  expect(await warningsOf(() => combine({ [part]: create() }), { part, command })).toEqual([])
})

it("testStateMachine accepts a state machine whose snapshot can hold only a command's decoded form", async () => {
  class Values {
    values: unknown = []
    apply(command: object): void {
      this.values = Object.values(command)
    }
    async *snapshot() {
      yield new Uint8Array(msgpackCodec.encode(this.values))
    }
    async restore(chunks: AsyncIterable<Uint8Array>) {
      this.values = msgpackCodec.decode(await collect(chunks))
    }
  }
  expect(await warningsOf(() => new Values(), { kept: 1, absent: undefined })).toEqual([])
})

it('testStateMachine shows both forms of a command whose only field is undefined', async () => {
  const create = plain((_, patch: object) => Object.keys(patch).length)
  expect(await warningsOf(create, { a: undefined })).toEqual([
    expect.stringContaining('{ a: undefined } reaches apply as {}'),
  ])
})

it("testStateMachine doesn't warn of a codec that fills in defaults", async () => {
  const warnings = recordWarnings()
  const codec = {
    encode: (command: object) => msgpackCodec.encode(command),
    decode: (bytes: Uint8Array): object => ({ by: 1, ...(msgpackCodec.decode(bytes) as object) }),
  }
  const create = plain((_, command: object) => 'by' in command)
  await testStateMachine(create, { command: fc.constant({ item: 'nuts' }), codec, seed: 1, numRuns: 3 })
  expect(warnings).toEqual([])
})
