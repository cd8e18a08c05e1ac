// Frozen at 9c1063a6: the tests of a user's state machine, with the conformance suite and the simulator.
import assert from 'node:assert/strict'
import fc from 'fast-check'
import { createStateMachine } from 'helios-raft'
import { raftCommands, SimulatedCluster, simulate, testStateMachine } from 'helios-raft/testing'
import { typeOf } from './support.mjs'

fc.configureGlobal({ seed: 1 })

const createCounter = () =>
  createStateMachine({ initialState: { count: 0 }, apply: (state, by: number) => (state.count += by) })
const command = fc.integer({ min: 1, max: 5 })

await testStateMachine(createCounter, { command, numRuns: 2 })

const { history } = await simulate({
  stateMachine: createCounter,
  workload: [3_000, 9_000].map((atMs) => ({ atMs, client: 0, on: 'leader', action: { type: 'propose', command: 2 } })),
  faults: { faults: [{ atMs: 4_000, type: 'crash', node: 'leader' }] },
  invariant: (counter) => assert.ok(counter.state.count <= 4),
  seed: 1,
})
assert.deepEqual(
  history.map(({ outcome }) => outcome),
  ['ok', 'ok'],
)

const cluster = new SimulatedCluster({ stateMachine: createCounter, seed: 1 })
await cluster.advance(3_000)
const { result } = await cluster.settle(cluster.leader!.propose(5))
typeOf(result).is<number>(true)
assert.equal(result, 5)

const commands = raftCommands({
  command,
  apply: (model: { count: number }, by) => (model.count += by),
  check: (model) => assert.ok(model.count >= 5),
})
const [drawn] = fc.sample(fc.commands(commands), 1)
await fc.asyncModelRun(() => ({ model: { count: 5 }, real: cluster }), drawn!)
await cluster[Symbol.asyncDispose]()
