// As on a node, the codec of a simulation gets what `beforePropose` returns.
import { createStateMachine } from 'helios-raft'
import { simulate } from 'helios-raft/testing'
import { expect, it } from 'vitest'
import { proposals, simulationOutcome } from '../states/harness.js'

const preparing = (beforePropose?: (command: unknown) => unknown) => () =>
  createStateMachine({ initialState: {}, beforePropose, apply: (_, command: unknown) => command })

it.each([false, true])(
  'simulate accepts a command that beforePropose makes encodable (session: %s)',
  { tags: 'slow' },
  async (session) => {
    const { history } = await simulate({ stateMachine: preparing(String), workload: proposals(/a/, session), seed: 1 })
    expect(history.map(({ output }) => output)).toEqual(['/a/', '/a/', '/a/', '/a/'])
  },
)

it.each([false, true])('simulate names a beforePropose that returns nothing (session: %s)', async (session) => {
  const create = preparing(() => undefined)
  expect(await simulationOutcome(create, { workload: proposals(1, session) })).toContain(
    'beforePropose returned undefined',
  )
})

it.each([
  ['without beforePropose', preparing()],
  ['after beforePropose', preparing((command) => command)],
])("simulate rejects a command that can't be encoded %s", async (_, create) => {
  expect(await simulationOutcome(create, { workload: proposals(/a/) })).toContain('RegExp')
})
