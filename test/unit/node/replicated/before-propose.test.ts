// A `beforePropose` whose return value can't be meant as the command fails the call, and nothing enters the log.
import { combine, createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { createRestarts } from './restarts.js'

const validated = (beforePropose: (command: unknown) => unknown) =>
  createStateMachine({ initialState: {}, beforePropose, apply: (_state, command) => command })

const ORDER = { part: 'orders', command: { by: 1 } }

it.each([
  ['the state machine', () => validated(Boolean)],
  ["the part 'orders'", () => combine({ orders: validated(Boolean) })],
  ["the part 'orders'", () => combine({ orders: validated(() => false) }, { adopt: 'orders' })],
])('a beforePropose of %s that turns an object into a boolean fails the call', async (name, create) => {
  const { start } = createRestarts()
  const node = await start(create())
  const refusal = {
    code: 'RAFT_INVALID_OPTION',
    outcome: 'rejected',
    message: expect.stringMatching(`\`beforePropose\` of ${name} .*boolean.*return the command`) as unknown,
  }
  await expect(node.propose(ORDER)).rejects.toMatchObject(refusal)
  await expect(node.proposeMany([ORDER, ORDER])).rejects.toMatchObject(refusal)
  await expect((await node.openSession()).propose(ORDER)).rejects.toMatchObject(refusal)
})

it('a beforePropose may return a boolean for a command that is no object', async () => {
  const { run } = createRestarts()
  for (const command of [true, 'on']) expect(await run(validated(Boolean), command)).toBe(true)
})

it('an adopted part takes a boolean command, even behind a wrapper', async () => {
  const { run } = createRestarts()
  const machine = combine({ flag: validated((command) => command) }, { adopt: 'flag' })
  const wrapper = {
    version: machine.version,
    apply: machine.apply,
    beforePropose: machine.beforePropose!.bind(machine),
    snapshot: machine.snapshot.bind(machine),
    restore: machine.restore.bind(machine),
  }
  expect(await run(wrapper, { part: 'flag', command: false })).toBe(false)
})

it.each([
  ['resolves', async (command: unknown) => command],
  ['rejects', () => Promise.reject(new Error('invalid order'))],
])('an asynchronous beforePropose that %s fails the call, even if the codec takes a promise', async (_, hook) => {
  const { run } = createRestarts()
  const codec = {
    encode: (value: unknown) => Buffer.from(JSON.stringify(value)),
    decode: (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString()),
  }
  await expect(run(validated(hook), ORDER, { codec })).rejects.toThrow(/returned a promise.*make it synchronous/)
})
