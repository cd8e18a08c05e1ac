// Generates workloads of timed client actions. Shrinks towards no steps, early steps, and a single client.
import { checkGivenKeys, checkObject } from '../../base/option-checks.js'
import type { Action, WorkloadStep } from '../simulate/report.js'
import { generatedWorkloads } from '../simulate/simulation-options.js'
import {
  arbCall,
  type CallAction,
  checkCommandOrCalls,
  type GeneratedCall,
  type NamedArbitraries,
  namedArbitrariesOf,
} from '../base/calls.js'
import { checkIntegerOption, DEFAULT_DURATION_MS } from '../base/constraints.js'
import { type Arbitrary, checkArbitrary, type FastCheck, fastCheckFor } from '../base/fast-check.js'

/** Options of `arbWorkload`. */
export interface WorkloadConstraints<Command, Query = never, Calls = Record<never, never>> {
  /** Generates the commands. @defaultValue none, which needs `calls` */
  command?: Arbitrary<Command> | undefined
  /**
   * Generates the inputs of transactions, by name, as in `testStateMachine`. Half of the calls get an idempotency key.
   * @defaultValue none
   */
  calls?: Calls | undefined
  /**
   * Generates the queries of reads; without it there are no reads. If set, `simulate` needs its `query` option to
   * answer them.
   */
  query?: Arbitrary<Query> | undefined
  /** Number of clients. @defaultValue 3 */
  clients?: number | undefined
  /** Maximum number of steps. @defaultValue 30 */
  maxSteps?: number | undefined
  /** No step happens later than this, in ms. @defaultValue 5,000 */
  durationMs?: number | undefined
}

/** Defaults of `arbWorkload`. */
const DEFAULTS = Object.freeze({ clients: 3, maxSteps: 30 })

/**
 * Generates workloads for `simulate`: proposals, calls and reads, ordered by time, on any node or on the leader.
 *
 * @throws RaftError RAFT_INVALID_OPTION if a constraint is invalid, or fast-check is not installed
 */
export function arbWorkload<Command = never, Query = never, Calls extends object = Record<never, never>>(
  options: WorkloadConstraints<Command, Query, Calls>,
): Arbitrary<readonly WorkloadStep<Command, Query, GeneratedCall<Calls>>[]> {
  const fc = fastCheckFor('arbWorkload')
  checkObject('the argument of arbWorkload', options, 'an object, { command: fc.… }')
  checkGivenKeys(options, ['command', 'calls', 'query', 'clients', 'maxSteps', 'durationMs'], 'option of arbWorkload')
  const calls = namedArbitrariesOf(options.calls ?? {})
  checkCommandOrCalls(options.command, calls)
  if (options.query !== undefined) checkArbitrary('query', options.query)
  const clients = checkIntegerOption('clients', options.clients ?? DEFAULTS.clients, { min: 1 })
  const maxSteps = checkIntegerOption('maxSteps', options.maxSteps ?? DEFAULTS.maxSteps, { min: 0 })
  const durationMs = checkIntegerOption('durationMs', options.durationMs ?? DEFAULT_DURATION_MS, { min: 0 })
  const step = fc.record(
    {
      atMs: fc.integer({ min: 0, max: durationMs }),
      client: fc.nat(clients - 1),
      // List `any` first so that fast-check shrinks towards it. Unlike `leader`, it selects a node even before the
      // first election, so the step's time can shrink to 0.
      on: fc.constantFrom<('any' | 'leader')[]>('any', 'leader'),
      action: arbAction(fc, options, calls),
    },
    { noNullPrototype: true },
  )
  return fc.array(step, { maxLength: maxSteps }).map((drawn) => {
    const steps = drawn.toSorted((a, b) => a.atMs - b.atMs).map(withOwnKey)
    generatedWorkloads.add(steps)
    return steps as unknown as readonly WorkloadStep<Command, Query, GeneratedCall<Calls>>[]
  })
}

function arbAction<Command, Query>(
  fc: FastCheck,
  { command, query }: WorkloadConstraints<Command, Query, unknown>,
  calls: NamedArbitraries,
): Arbitrary<Action<Command, Query, CallAction>> {
  const write = arbWrite<Command, Query>(fc, command, calls)
  if (query === undefined) return write
  const read = fc
    .tuple(query, fc.constantFrom('linearizable' as const, 'local' as const))
    .map(([value, consistency]): Action<Command, Query> => ({ type: 'read', query: value, consistency }))
  return fc.oneof({ weight: 2, arbitrary: write }, { weight: 1, arbitrary: read })
}

function arbWrite<Command, Query>(
  fc: FastCheck,
  command: Arbitrary<Command> | undefined,
  calls: NamedArbitraries,
): Arbitrary<Action<Command, Query, CallAction>> {
  const propose = command?.map((value): Action<Command, Query> => ({ type: 'propose', command: value }))
  if (propose !== undefined && calls.size === 0) return propose
  const call = fc
    .tuple(arbCall(fc, calls), fc.boolean())
    .map(([action, hasKey]): CallAction => (hasKey ? { ...action, idempotencyKey: 'call' } : action))
  return propose === undefined ? call : fc.oneof(propose, call)
}

/** Makes the idempotency key of a step differ from all others. */
function withOwnKey<Command, Query>(
  step: WorkloadStep<Command, Query, CallAction>,
  at: number,
): WorkloadStep<Command, Query, CallAction> {
  const { action } = step
  if (action.type !== 'call' || action.idempotencyKey === undefined) return step
  return { ...step, action: { ...action, idempotencyKey: `${action.idempotencyKey}-${at + 1}` } }
}
