// Changes one operation of a history. Three changes make any history illegal, which is known without a judge; what the others do to
// it nobody knows beforehand, and so they find the cases in which two judges differ.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { KvOutput, Operation } from '../../../../../../dist/testing/index.js'
import { type ChaosInput, type ChaosOutput, objectOf } from '../judge/operations.js'

type Call = Operation<ChaosInput, ChaosOutput>
export type Calls = readonly Call[]

interface Change {
  readonly name: string
  readonly isIllegal: boolean
  /** What becomes of `call`; undefined if it is of no use. `others` are on its object, and sorted by their invocation. */
  readonly of: (call: Call, others: Calls) => Call | undefined
}

/** They rely on what all our clients do: no value is written twice, and a counter only grows. */
export const CHANGES: readonly Change[] = [
  {
    name: 'stale read',
    isIllegal: true,
    of(call, others) {
      const overwriter = isRead(call) ? lastWriteBefore(call, others) : undefined
      return seeing(call, overwriter && lastWriteBefore(overwriter, others))
    },
  },
  {
    name: 'read of the future',
    isIllegal: true,
    of(call, others) {
      const isLater = (other: Call): boolean => isWrite(other) && other.invokedMs > call.returnedMs
      return isRead(call) ? seeing(call, others.find(isLater)) : undefined
    },
  },
  {
    name: 'lost write',
    isIllegal: true,
    of(call, others) {
      // It answers as if the write before it had never been.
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

/** Only histories of `npm run chaos` have scripts. */
export const SCRIPT_CHANGE: Change = {
  name: 'lost script',
  isIllegal: true,
  of(call, others) {
    // Its increment returns the same count as that of a script that had ended before.
    if (incrementAt(call) < 0) return undefined
    // Each earlier transaction of unknown outcome multiplies the orders that our checker has to refute.
    if (others.some(({ outcome, invokedMs }) => outcome === 'unknown' && invokedMs < call.returnedMs)) return undefined
    const lost = others.findLast((other) => incrementAt(other) >= 0 && other.returnedMs < call.invokedMs)
    if (lost === undefined) return undefined
    const count = repliesOf(lost)[incrementAt(lost)] ?? null
    return { ...call, output: repliesOf(call).with(incrementAt(call), count) }
  },
}

/** Which step of a script incremented a counter; -1 if none is known to have. */
function incrementAt({ input, outcome, output }: Call): number {
  const hasRun = outcome === 'ok' && output !== null && 'script' in input
  return hasRun ? input.steps.findIndex(({ op }) => op === 'add') : -1
}

function repliesOf({ output }: Call): readonly KvOutput[] {
  return output as readonly KvOutput[]
}

/** The history with that change at a random place; null if there is no place for it. */
export function changed(history: Calls, change: Change, random: SimulationRandom): Calls | null {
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

/** Calls that only touch in time are concurrent. */
function lastWriteBefore({ invokedMs }: Call, others: Calls): Call | undefined {
  return others.findLast((other) => isWrite(other) && other.returnedMs < invokedMs)
}

/** The read with the value that the write left. */
function seeing(read: Call, write: Call | undefined): Call | undefined {
  return write && { ...read, output: write.input.op === 'set' ? write.input.value : (write.output ?? null) }
}
