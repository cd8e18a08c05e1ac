// Runs the state machine conformance suite, then a seeded simulation of a cluster with fault injection.
import * as fc from 'fast-check'
import { simulate, testStateMachine } from 'helios-raft/testing'
import { Counter, expect } from './counter.mjs'

await testStateMachine(() => new Counter(), { command: fc.integer({ min: 1, max: 9 }) })
const workload = [{ atMs: 3_000, client: 0, on: 'any', action: { type: 'propose', command: 1 } }]
const { history } = await simulate({ stateMachine: () => new Counter(), workload, seed: 7 })
expect(
  history.map(({ outcome }) => outcome),
  ['ok'],
)
console.log('ok')
