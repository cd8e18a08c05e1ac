// testStateMachine: the published conformance suite for the StateMachine contract. Each case is a property that
// fast-check tries to falsify. The cases are in state-machine-cases.ts. The suite never runs a node; use `simulate` for
// that.
import { checkFunction, checkGivenKeys, checkObject, refuse, show } from '../../base/option-checks.js'
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { type Run, checkSuite, runCases } from './conformance.js'
import { type CallArbitraries, checkCommandOrCalls, namedArbitrariesOf } from '../base/calls.js'
import { checkIntegerOption } from '../base/constraints.js'
import { type Arbitrary, fastCheckFor } from '../base/fast-check.js'
import type { AnyStateMachine, CommandOf } from '../../interfaces/state-machine-types.js'
import { type FixtureOptions, StateMachineFixture } from './state-machine-fixture.js'
import { arbCommandOrCall } from './state-machine-calls.js'
import { Proposer } from './state-machine-proposals.js'
import type { Invariant } from './state-machine-invariant.js'
import { stateMachineCases } from './state-machine-cases.js'

/** Options of `testStateMachine`. */
export interface StateMachineTest<SM extends AnyStateMachine> {
  /**
   * Generates the commands, as you would propose them. Those that `beforePropose` refuses aren't applied.
   * @defaultValue none, which needs `calls`
   */
  command?: Arbitrary<CommandOf<NoInfer<SM>>> | undefined
  /**
   * Generates the inputs of transactions, by name: `{ transfer: fc.record(…) }`, or `{ bank: { transfer: … } }` for a part
   * of `combine`. Each call counts as a command. A transaction may throw, and gets log time as its clock, and seeded
   * random numbers.
   * @defaultValue none, but required for a state machine with transactions
   */
  calls?: CallArbitraries<NoInfer<SM>> | undefined
  /**
   * Checks your own rules, as in `simulate`: it reads the state, and throws to report a violation. A test of its own calls
   * it after each applied command, also on a restored state machine, in logs of up to 80 commands that span from seconds
   * to eight years of log time. Unlike in `simulate`, a promise is awaited, and returning false is a violation.
   * @defaultValue none: a mistake that every node makes alike passes
   */
  invariant?: ((stateMachine: NoInfer<SM>, context: ApplyContext) => unknown) | undefined
  /**
   * Returns a value that must be structurally equal on all replicas. Like a query, it must reflect changes that aren't
   * committed to disk yet.
   * @defaultValue the bytes of a snapshot; for a state machine without a `disk` property, also its fields
   */
  digest?: ((stateMachine: NoInfer<SM>) => unknown) | undefined
  /**
   * The node's `codec`, through which each command passes.
   * @defaultValue `msgpackCodec`; a command that it refuses is copied with `structuredClone`, and causes a warning
   */
  codec?: Codec<CommandOf<NoInfer<SM>>> | undefined
  /**
   * Creates the state machine of the release that is deployed now. At that release's `version`, both must give the same
   * results and digests, and restore each other's snapshots. Their `migrations` up to that version must have the same effect.
   * Commands for which only that release throws are left out, with a warning.
   */
  previous?: ((context: { readonly folder: string }) => AnyStateMachine | Promise<AnyStateMachine>) | undefined
  /** Seed for reproducing a failure. @defaultValue random; each failure prints it */
  seed?: number | undefined
  /**
   * Number of inputs for each case.
   * @defaultValue 100; 20 if the state machine has a `disk` property or its factory reads the temporary `folder`
   */
  numRuns?: number | undefined
  /**
   * Releases what the factory acquired. Called once for each instance, even if a case fails. It runs after
   * `disk.close`, and before the instance's folder is removed.
   * @defaultValue the state machine's `Symbol.asyncDispose` or `Symbol.dispose` method, unless it has a `disk` property
   */
  cleanup?: ((stateMachine: NoInfer<SM>) => unknown) | undefined
}

/** Upper bound for a randomly chosen fast-check seed. */
const MAX_SEED = 0x7fff_ffff

/**
 * Tests your own StateMachine against the contract that RaftNode relies on: one test for each rule. A failure reports
 * the rule, the observed behaviour, the smallest log that reproduces it, and the seed. If the state machine has a
 * `version`, half of the runs begin at an older one and upgrade midway. Each part of `combine` jumps straight to its
 * newest version, so test a part alone to cover the versions between.
 *
 * To find what a snapshot omits, it compares the fields that `apply` changed, including #private ones. It ignores
 * closure variables, the order of collections, and fields whose names contain cache, memo, metric, statistic, stats or
 * logger. With `concurrentSnapshots`, it misses an outside reference to a record that the state also holds outside its
 * `Map`, as in a list of recent orders: generate more keys than such a list holds.
 *
 * @param factory - creates a new state machine, and may be asynchronous; instances must share nothing. It may read a
 * temporary `folder` from its argument during the call. The folder is either empty or, to simulate a restart, holds the
 * files of an earlier instance
 * @param run - `test` from vitest or node:test. The cases after a failed one are skipped, because one bug often breaks
 * many rules. So exclude a known failure with `skip`: `todo` or `fails` would hide the later cases.
 * Without `run`, the cases run immediately, one after another, and the promise rejects on the first
 * failure, naming the case
 * @throws RaftError RAFT_INVALID_OPTION if fast-check is not installed
 * @example
 * import * as fc from 'fast-check'
 * import { testStateMachine } from 'helios-raft/testing'
 *
 * await testStateMachine(() => new Counter(), { command: fc.nat() })
 */
export async function testStateMachine<
  // oxlint-disable-next-line typescript/no-explicit-any -- TypeScript checks the options once before it infers SM from `({ folder }) => …`
  SM extends AnyStateMachine = any,
>(
  factory: (() => SM | Promise<SM>) | ((context: { readonly folder: string }) => SM | Promise<SM>),
  arbitraries: StateMachineTest<SM>,
  run?: Run,
): Promise<void> {
  checkSuite(factory, run)
  checkObject('the second argument of testStateMachine', arbitraries, 'an object, { command: fc.… }')
  checkGivenKeys(
    arbitraries,
    ['command', 'calls', 'digest', 'codec', 'seed', 'numRuns', 'cleanup', 'previous', 'invariant'],
    'option of testStateMachine',
  )
  const calls = arbitraries.calls === undefined ? null : namedArbitrariesOf(arbitraries.calls)
  checkCommandOrCalls(arbitraries.command, calls)
  const {
    digest = null,
    codec = null,
    cleanup = null,
    previous = null,
    invariant = null,
    seed = Math.floor(Math.random() * MAX_SEED),
  } = arbitraries
  if (!Number.isSafeInteger(seed)) refuse(`seed is ${show(seed)}: use a whole number`)
  if (cleanup !== null) checkFunction('cleanup', cleanup, 'a function that releases a state machine')
  if (previous !== null) checkFunction('previous', previous, 'a function that creates a state machine')
  if (invariant !== null) checkFunction('invariant', invariant, '(stateMachine, context) => void, which throws')
  const givenRuns = arbitraries.numRuns ?? null
  const numRuns = givenRuns === null ? null : checkIntegerOption('numRuns', givenRuns, { min: 1 })
  const fc = fastCheckFor('testStateMachine')
  const proposer = new Proposer(codec as Codec<unknown> | null)
  const command = arbCommandOrCall(fc, arbitraries.command, calls ?? new Map())
  const options = {
    fc,
    create: factory,
    previous,
    command,
    calls,
    digest,
    proposer,
    cleanup,
    seed,
    numRuns,
  } as FixtureOptions
  await runCases({
    title: 'StateMachine',
    cases: stateMachineCases(invariant as Invariant | null, calls !== null),
    // `finish` has nothing to do, because each run releases its own replicas.
    prepare: () => ({ subject: new StateMachineFixture(options), finish: async () => {} }),
    run,
    skipsAfterFailure: true,
  })
}
