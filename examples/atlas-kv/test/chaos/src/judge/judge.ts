// Judges the history of one round: is there an order of its operations that explains each answer, and does what the nodes hold in the
// end follow from it? Each object is judged by itself, so that one bad one doesn't hide others.
import {
  checkLinearizability,
  type KvInput,
  type KvOutput,
  type LinearizabilityModel,
  models,
} from '../../../../../../dist/testing/index.js'
import { type ChaosInput, type ChaosOperation, type ChaosOutput, objectOf } from './operations.js'
import { transactions } from './transactions.js'

/** What one node holds in the end. */
export interface FinalData {
  readonly node: string
  /** When it was read, on the clock of the history. */
  readonly atMs: number
  readonly values: ReadonlyMap<string, string>
}

export interface Verdict {
  readonly operations: number
  /** Objects without a legal order. */
  readonly illegal: number
  /** Objects whose history is legal, but not with what the nodes hold in the end. */
  readonly lost: number
  /** Objects for which the time ran out. */
  readonly undecided: number
  /** The smallest window of operations of each of these objects, as text. */
  readonly failures: readonly string[]
}

/** For one object. */
const MOST_MS = 60_000
/** The client of the reads at the end. */
const END = -1

export function judge(history: readonly ChaosOperation[], finals: readonly FinalData[]): Verdict {
  const verdict = { operations: history.length, illegal: 0, lost: 0, undecided: 0, failures: [] as string[] }
  for (const operations of byObject(history).values()) {
    const model = modelFor(operations)
    const options = { timeoutMs: MOST_MS }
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

/** The history, and after it a read of each of its objects from what each node holds in the end. */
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
  if (first?.input.op === 'transaction') return transactions()
  const single: LinearizabilityModel<unknown, KvInput, KvOutput> = models.kv()
  return single as LinearizabilityModel<unknown, ChaosInput, ChaosOutput>
}

/** Reads all keys of an object from what a node holds. */
function finalRead(operations: readonly ChaosOperation[], { node, atMs, values }: FinalData): ChaosOperation {
  const call = { client: END, node, invokedMs: atMs, returnedMs: atMs, outcome: 'ok' } as const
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
