// Mutates one operation of a history. Three of the mutations always make a history non-linearizable, so the expected
// verdict is known. The effect of the others is unpredictable, which exposes cases where the two checkers disagree.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { KvOutput, Operation } from '../../../../../../dist/testing/index.js'
import { type ChaosInput, type ChaosOutput, objectOf } from '../checker/operations.js'

type Call = Operation<ChaosInput, ChaosOutput>
export type Calls = readonly Call[]

interface Change {
  readonly name: string
  readonly isIllegal: boolean
  /**
   * Returns the mutated `call`, or undefined if the mutation doesn't apply. `others` are the calls on the same object,
   * in invocation order.
   */
  readonly of: (call: Call, others: Calls) => Call | undefined
}

/**
 * The mutations. They rely on two properties of all our clients: no value is written twice, and counters only increase.
 */
export const MUTATIONS: readonly Change[] = [
  {
    name: 'stale read',
    isIllegal: true,
    of(call, others) {
      const overwriter = isRead(call) ? lastWriteBefore(call, others) : undefined
      return withValueOf(call, overwriter && lastWriteBefore(overwriter, others))
    },
  },
  {
    name: 'read of the future',
    isIllegal: true,
    of(call, others) {
      const isLater = (other: Call): boolean => isWrite(other) && other.invokedMs > call.returnedMs
      return isRead(call) ? withValueOf(call, others.find(isLater)) : undefined
    },
  },
  {
    name: 'lost write',
    isIllegal: true,
    of(call, others) {
      // The increment returns the result it would have had without the preceding write.
      const lost = isWrite(call) ? lastWriteBefore(call, others) : undefined
      if (call.input.op !== 'add' || lost?.input.op !== 'add') return undefined
      return { ...call, output: Number(lost.output) - lost.input.by + call.input.by }
    },
  },
  {
    name: 'answer of a neighbour',
    isIllegal: false,
    of(call, others) {
      const isOther = ({ input, outcome, output }: Call): boolean =>
        outcome === 'ok' &&
        JSON.stringify(input) === JSON.stringify(call.input) &&
        JSON.stringify(output) !== JSON.stringify(call.output)
      const other = call.outcome === 'ok' ? others.slice(others.indexOf(call)).find(isOther) : undefined
      return other && { ...call, output: other.output ?? null }
    },
  },
  {
    name: 'unknown write rejected',
    isIllegal: false,
    of: (call) =>
      call.outcome === 'unknown' && call.input.op !== 'get' ? { ...call, outcome: 'rejected' } : undefined,
  },
]

/** A mutation for Lua scripts, which occur only in `npm run chaos` histories. */
export const SCRIPT_MUTATION: Change = {
  name: 'lost script',
  isIllegal: true,
  of(call, others) {
    // Make the script's increment return the same count as an earlier, completed script's.
    if (incrementAt(call) < 0) return undefined
    // Each earlier transaction of unknown outcome multiplies the orders that our checker has to refute.
    if (others.some(({ outcome, invokedMs }) => outcome === 'unknown' && invokedMs < call.returnedMs)) return undefined
    const lost = others.findLast((other) => incrementAt(other) >= 0 && other.returnedMs < call.invokedMs)
    if (lost === undefined) return undefined
    const count = repliesOf(lost)[incrementAt(lost)] ?? null
    return { ...call, output: repliesOf(call).with(incrementAt(call), count) }
  },
}

/** Returns the index of the script step that incremented a counter, or -1 if no increment is known to have run. */
function incrementAt({ input, outcome, output }: Call): number {
  const hasRun = outcome === 'ok' && output !== null && 'script' in input
  return hasRun ? input.steps.findIndex(({ op }) => op === 'add') : -1
}

function repliesOf({ output }: Call): readonly KvOutput[] {
  return output as readonly KvOutput[]
}

/**
 * Applies the mutation to a random eligible operation. Returns the new history, or null if no operation is eligible.
 */
export function mutateHistory(history: Calls, change: Change, random: SimulationRandom): Calls | null {
  const sorted = history.toSorted((one, other) => one.invokedMs - other.invokedMs)
  const byObject = new Map<string, Calls>()
  for (const call of random.shuffle(history)) {
    const object = objectOf(call.input)
    const others = byObject.get(object) ?? sorted.filter(({ input }) => objectOf(input) === object)
    byObject.set(object, others)
    const replacement = change.of(call, others)
    if (replacement !== undefined) return history.with(history.indexOf(call), replacement)
  }
  return null
}

function isRead({ input, outcome }: Call): boolean {
  return outcome === 'ok' && input.op === 'get'
}

function isWrite({ input, outcome }: Call): boolean {
  return outcome === 'ok' && (input.op === 'set' || input.op === 'add')
}

/**
 * Returns the last write that completed strictly before the call began. Calls that share only an instant count as
 * concurrent.
 */
function lastWriteBefore({ invokedMs }: Call, others: Calls): Call | undefined {
  return others.findLast((other) => isWrite(other) && other.returnedMs < invokedMs)
}

/** Returns a copy of `read` that observes the result of `write`. */
function withValueOf(read: Call, write: Call | undefined): Call | undefined {
  return write && { ...read, output: write.input.op === 'set' ? write.input.value : (write.output ?? null) }
}
