// Argument validation in the rest of the testing subpath. Each error names the bad argument, which is never mistaken
// for a contract violation, a valid history or a default.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  arbCluster,
  arbFaultPlan,
  arbWorkload,
  checkLinearizability,
  ManualClock,
  models,
  raftCommands,
  replay,
  testLogStore,
  testSnapshotStore,
  testStateMachine,
  testTransport,
} from '../../../src/testing/index.js'

/** A function without type checking, as called from plain JavaScript. */
type Loose = (...args: readonly unknown[]) => unknown
const loose = (call: unknown): Loose => call as Loose

const GET = { client: 1, input: { op: 'get', key: 'k' }, invokedMs: 1, returnedMs: 2, outcome: 'ok', output: null }
const checkHistory = (...args: readonly unknown[]): unknown => loose(checkLinearizability)(...args)

const CALLS: readonly (readonly [name: string, call: () => unknown, message: RegExp])[] = [
  ['a missing model', () => checkHistory(), /^the model is undefined: use an object with init, step/],
  ['a model factory that was not called', () => checkHistory(models.kv, []), /^the model is a function: call it first/],
  ['a model without step', () => checkHistory({ init: () => 0 }, []), /^the model has no method 'step'/],
  ['a missing history', () => checkHistory(models.kv()), /^the history is undefined: use an array/],
  ['a null operation', () => checkHistory(models.kv(), [null]), /^an operation is null/],
  [
    'an unknown outcome',
    () => checkHistory(models.kv(), [{ ...GET, outcome: 'fine' }]),
    /the outcome 'fine': use 'ok'/,
  ],
  ['a missing trace', () => loose(replay)(), /^the trace is undefined: use its text/],
  ['an object as a trace', () => loose(replay)({}), /^the trace is an object/],
  ['a number as a range', () => loose(arbCluster)({ voters: 3 }), /^voters is 3: use \[min, max\]/],
  [
    'an unknown constraint',
    () => loose(arbCluster)({ voter: [1, 2] }),
    /^unknown constraint of arbCluster 'voter': use voters/,
  ],
  [
    'an unknown arbFaultPlan constraint',
    () => loose(arbFaultPlan)({ max: 1 }),
    /^unknown constraint of arbFaultPlan 'max'/,
  ],
  ['arbWorkload without arguments', () => loose(arbWorkload)(), /^the argument of arbWorkload is undefined/],
  [
    'a command that is not an arbitrary',
    () => loose(arbWorkload)({ command: 5 }),
    /^command is 5: use a fast-check arbitrary/,
  ],
  [
    'a query that is not an arbitrary',
    () => loose(arbWorkload)({ command: fc.nat(), query: {} }),
    /^query is an object/,
  ],
  ['raftCommands without arguments', () => loose(raftCommands)(), /^the argument of raftCommands is undefined/],
  ['raftCommands without apply', () => loose(raftCommands)({ command: fc.nat() }), /^apply is undefined: use \(model/],
  [
    'a state machine instead of a factory',
    () => loose(testStateMachine)({}, { command: fc.nat() }),
    /^factory is an object/,
  ],
  [
    'testStateMachine without options',
    () => loose(testStateMachine)(() => null),
    /^the second argument of testStateMachine is undefined/,
  ],
  ['a constant instead of an arbitrary', () => loose(testStateMachine)(() => null, { command: 5 }), /^command is 5/],
  [
    'a runner that is not a function',
    () => loose(testStateMachine)(() => null, { command: fc.nat() }, 5),
    /^run is 5: use test of/,
  ],
  [
    'a misspelled option',
    () => loose(testStateMachine)(() => null, { command: fc.nat(), runs: 5 }),
    /unknown option of testStateMachine 'runs'/,
  ],
  ['a fractional seed', () => loose(testStateMachine)(() => null, { command: fc.nat(), seed: 0.5 }), /^seed is 0.5/],
  ['a missing log store factory', () => loose(testLogStore)(), /^factory is undefined/],
  ['an invalid snapshot store factory', () => loose(testSnapshotStore)({}), /^factory is an object/],
  ['an invalid transport factory', () => loose(testTransport)(5), /^factory is 5/],
  [
    'a wallTime of NaN',
    () => new ManualClock({ wallTime: Number.NaN }),
    /^wallTime is NaN: use a non-negative number of ms/,
  ],
]

describe('the testing subpath', () => {
  it.each(CALLS)('the testing API rejects %s', async (_, call, message) => {
    const outcome = (async () => call())()
    await expect(outcome).rejects.toMatchObject({
      code: 'RAFT_INVALID_OPTION',
      message: expect.stringMatching(message),
    })
  })

  it('checkLinearizability accepts an empty history', () => {
    expect(checkLinearizability(models.kv(), []).verdict).toBe('ok')
  })
})
