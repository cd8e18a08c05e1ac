// Changes one operation of a history. Three changes make any history illegal, which is known without a judge; what the others do to
// it nobody knows beforehand, and so they find the cases in which two judges differ.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { Operation } from '../../../../../../dist/testing/index.js'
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

/** The history with that change at a random place; null if there is no place for it. */
export function changed(history: Calls, change: Change, random: SimulationRandom): Calls | null {
  const sorted = history.toSorted((one, other) => one.invokedMs - other.invokedMs)
  for (const call of random.shuffle(history)) {
    const others = sorted.filter(({ input }) => objectOf(input) === objectOf(call.input))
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
