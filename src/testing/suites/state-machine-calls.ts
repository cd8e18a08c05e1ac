// The calls of transactions in testStateMachine. The first replica that reaches a call runs it as a leader would, and the
// batch with its effects is the command that all replicas apply. So every case covers calls, and none sees their impurity.
import { refuse } from '../../base/option-checks.js'
import { DEFAULTS } from '../../node/options/options.js'
import { partVersionsOf } from '../../node/replicated/part-versions.js'
import { encodeArguments } from '../../transactions/calls/request.js'
import { BatchBuilder } from '../../transactions/executor/batch-builder.js'
import { queuedRequestOf } from '../../transactions/executor/queued-request.js'
import { maxCallBytes } from '../../transactions/limits.js'
import type { Batch } from '../../transactions/state/batch-format.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import { arbCall, type CallAction, type NamedArbitraries } from '../base/calls.js'
import type { Arbitrary, FastCheck } from '../base/fast-check.js'
import { MAX_SEED, SimulationRandom } from '../base/prng.js'
import { checkRuns } from '../states/checked-runs.js'
import { activate, ContractViolation } from '../states/replica.js'
import { type FoundTransaction, type Layer, refuseUnknownTransaction } from '../states/transactions.js'

/** A generated call. */
export class Call {
  readonly transaction: string
  readonly input: unknown
  /** Seeds the random numbers of the transaction. Each call has its own, so that they stay when shrinking drops another. */
  readonly seed: bigint

  constructor({ transaction, input }: CallAction, seed: bigint) {
    this.transaction = transaction
    this.input = input
    this.seed = seed
  }
}

/** Generates the commands and the calls of a suite. There must be a generator of either. */
export function arbCommandOrCall(
  fc: FastCheck,
  command: Arbitrary<unknown> | undefined,
  calls: NamedArbitraries,
): Arbitrary<unknown> {
  if (command !== undefined && calls.size === 0) return command
  // Without bias, or fast-check would repeat small seeds, and with them the ids that transactions draw.
  const seeds = fc.noShrink(fc.noBias(fc.bigInt({ min: 0n, max: MAX_SEED })))
  const call = fc.tuple(arbCall(fc, calls), seeds).map(([action, seed]) => {
    const print = (): string => `${action.transaction}(${action.input === undefined ? '' : fc.stringify(action.input)})`
    return Object.assign(new Call(action, seed), { [fc.toStringMethod]: print })
  })
  return command === undefined ? call : fc.oneof(command, call)
}

/**
 * Compares the option `calls` with the paths of the state machine's transactions.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkCalls(calls: NamedArbitraries | null, transactions: readonly string[]): void {
  const unknown = calls?.keys().find((path) => !transactions.includes(path))
  if (unknown !== undefined) refuseUnknownTransaction(unknown, transactions)
  const [first] = transactions
  if (calls !== null || first === undefined) return
  const example = first.split('/').reduceRight((inner, name) => `{ ${name}: ${inner} }`, 'fc.…')
  refuse(
    `the state machine has transactions, which no \`command\` runs: generate their inputs with \`calls: ${example}\``,
  )
}

/** Returns a batch as the command that a leader proposes. */
export function addressed(batch: Batch, { path }: Layer): unknown {
  return path.reduceRight<unknown>((command, part) => ({ part, command }), batch)
}

/**
 * Runs a call on the current state of a replica, and returns its batch; null if a leader would refuse it for a limit.
 * @throws ContractViolation for a mistake of the transaction; RaftError if the input can't be sent
 */
export function batchOf(
  machine: object,
  call: Call,
  { layer, name }: FoundTransaction,
  { term, timestamp, version = 1 }: ApplyContext,
): Batch | null {
  const { replicated, table, keys, path } = layer
  // On a node, the leader's first batch would have caused the migrations that are due.
  const part = partVersionsOf(machine, version).find((each) => each.name === path.join('/'))
  activate(layer.stateMachine, part?.inForce ?? version)
  const maxBytes = maxCallBytes({ commandBytes: DEFAULTS.limits.commandBytes, path })
  // Half of the calls have a key, so that snapshots hold some.
  const key = call.seed % 2n === 0n ? undefined : call.seed.toString(36)
  const request = { ...encodeArguments(name, call.input, key, maxBytes), number: 1, isResent: false, deadline: 0 }
  const limits = { keys, maxCallBytes: maxBytes, resentLimitMs: null, noSpace: null }
  const builder = new BatchBuilder(replicated, table, { ...limits, term, logTime: timestamp, areKeysSwept: true })
  const stopChecking = checkRuns(layer, {
    machine,
    sources: () => ({ nowMs: timestamp, random: new SimulationRandom(call.seed) }),
    onMistake: (problem) => {
      throw new ContractViolation(problem)
    },
  })
  try {
    const verdict = builder.add(queuedRequestOf(request, 'test', null))
    if (verdict === 'added') return builder.finish(replicated.fields.encodeNew(replicated.record.fields, maxBytes))
    if (verdict !== 'later' && verdict.code === 'RAFT_STATE_MACHINE') throw new ContractViolation(verdict.message)
    return null
  } finally {
    stopChecking()
  }
}
