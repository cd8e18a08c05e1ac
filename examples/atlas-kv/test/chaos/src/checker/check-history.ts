// Checks that one round's history is linearizable and that the nodes' final data is consistent with it. Each object is
// checked separately, so that one violation doesn't mask others.
import {
  checkLinearizability,
  type KvInput,
  type KvOutput,
  type LinearizabilityModel,
  models,
} from '../../../../../../dist/testing/index.js'
import { type ChaosInput, type ChaosOperation, type ChaosOutput, objectOf } from './operations.js'
import { transactionModel } from './transactions.js'

/** One node's data at the end of the run. */
export interface FinalData {
  readonly node: string
  /** Time of the read, on the same clock as the history. */
  readonly atMs: number
  readonly values: ReadonlyMap<string, string>
}

export interface Verdict {
  readonly operations: number
  /** Number of objects whose history isn't linearizable. */
  readonly illegal: number
  /** Number of objects whose history is linearizable only without the final reads, which indicates a lost write. */
  readonly lost: number
  /** Number of objects whose check timed out. */
  readonly undecided: number
  /** The smallest failing window of operations for each failed object, as text. */
  readonly failures: readonly string[]
}

/** Timeout for checking one object. */
const TIMEOUT_MS = 60_000
/** Client ID used for the final reads. */
const FINAL_READ_CLIENT = -1

export function checkHistory(history: readonly ChaosOperation[], finals: readonly FinalData[]): Verdict {
  const verdict = { operations: history.length, illegal: 0, lost: 0, undecided: 0, failures: [] as string[] }
  for (const operations of byObject(history).values()) {
    const model = modelFor(operations)
    const options = { timeoutMs: TIMEOUT_MS }
    const closed = withFinalReads(operations, finals)
    const { verdict: result, failure } = checkLinearizability(model, closed, options)
    if (result === 'undecided') verdict.undecided += 1
    if (failure === null) continue
    verdict.failures.push(failure.text)
    const isLost = finals.length > 0 && checkLinearizability(model, operations, options).verdict === 'ok'
    verdict[isLost ? 'lost' : 'illegal'] += 1
  }
  return verdict
}

/** Returns the history followed by a read of each object from each node's final data. */
export function withFinalReads(
  history: readonly ChaosOperation[],
  finals: readonly FinalData[],
): readonly ChaosOperation[] {
  const objects = [...byObject(history).values()]
  return [...history, ...objects.flatMap((operations) => finals.map((data) => finalRead(operations, data)))]
}

function byObject(history: readonly ChaosOperation[]): ReadonlyMap<string, readonly ChaosOperation[]> {
  const objects = new Map<string, ChaosOperation[]>()
  for (const operation of history) {
    const name = objectOf(operation.input)
    const operations = objects.get(name)
    if (operations === undefined) objects.set(name, [operation])
    else operations.push(operation)
  }
  return objects
}

function modelFor([first]: readonly ChaosOperation[]): LinearizabilityModel<unknown, ChaosInput, ChaosOutput> {
  if (first?.input.op === 'transaction') return transactionModel()
  const single: LinearizabilityModel<unknown, KvInput, KvOutput> = models.kv()
  return single as LinearizabilityModel<unknown, ChaosInput, ChaosOutput>
}

/** Builds an operation that reads all keys of an object from a node's final data. */
function finalRead(operations: readonly ChaosOperation[], { node, atMs, values }: FinalData): ChaosOperation {
  const call = { client: FINAL_READ_CLIENT, node, invokedMs: atMs, returnedMs: atMs, outcome: 'ok' } as const
  const valueOf = (key: string): string | null => values.get(key) ?? null
  const input = (operations[0] as ChaosOperation).input
  if (input.op !== 'transaction') return { ...call, input: { op: 'get', key: input.key }, output: valueOf(input.key) }
  const keys = new Set(operations.flatMap((each) => stepsOf(each.input).map(({ key }) => key)))
  const steps = [...keys].map((key): KvInput => ({ op: 'get', key }))
  const all: ChaosInput = { op: 'transaction', group: input.group, expects: {}, steps }
  return { ...call, input: all, output: steps.map(({ key }) => valueOf(key)) }
}

function stepsOf(input: ChaosInput): readonly KvInput[] {
  return input.op === 'transaction' ? input.steps : [input]
}
