// A state machine whose own field has a name that the node reads.
import { combine } from 'helios-raft'
import { expect, it } from 'vitest'
import { ReplicatedState } from '../../../../src/node/replicated/replicated-state.js'
import { Counter } from '../../../support/counter.js'
import { createRestarts } from './restarts.js'

const counterWith = (fields: object): Counter => Object.assign(new Counter(), fields)

it('a string in `version` fails the start with an error that calls the name reserved', async () => {
  const started = createRestarts().start(counterWith({ version: '1.2.0' }))
  await expect(started).rejects.toThrow(/version is '1\.2\.0'.*`version` is reserved.*rename/)
})

it('a string in the `version` of a nested part fails the start with an error that names the part', async () => {
  const shop = combine({ stock: new Counter(), orders: counterWith({ version: '1.2.0' }) })
  const started = createRestarts().start(combine({ shop }))
  await expect(started).rejects.toThrow(/'shop\/orders' is '1\.2\.0'.*`version` is reserved/)
})

it.each([true, null])('a node starts with %j as `beforePropose`, and a proposal names that field', async (value) => {
  const node = await createRestarts().start(counterWith({ beforePropose: value }))
  const message: unknown = expect.stringMatching(/of the state machine is.*`beforePropose` is reserved.*rename/)
  await expect(node.propose(1)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION', message })
})

it('a part whose `beforePropose` is no function fails only its own proposals', async () => {
  const node = await createRestarts().start(combine({ a: new Counter(), b: counterWith({ beforePropose: [] }) }))
  await node.propose({ part: 'a', command: 1 })
  await expect(node.propose({ part: 'b', command: 1 })).rejects.toThrow(/part 'b'.*`beforePropose` is reserved/)
})

const disk = { open: () => 0, commit() {}, close() {} }

it.each([
  ['a state machine', counterWith({ addsData: false })],
  ['a state on disk', counterWith({ addsData: false, disk })],
  ['a part', combine({ a: counterWith({ addsData: false }) })],
])('the `addsData` of %s causes a warning and is ignored if it is no function', (_, stateMachine) => {
  const warnings: string[] = []
  const state = new ReplicatedState({ stateMachine, rules: {} } as never)
  state.open((message) => warnings.push(message))
  expect(state.addsData({ part: 'a', command: 1 })).toBe(true)
  expect(warnings).toEqual([expect.stringMatching(/is ignored.*`addsData` is reserved/)])
})
