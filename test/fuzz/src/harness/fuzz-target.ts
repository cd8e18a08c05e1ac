// Runs one target through many inputs. Each input has a seed of its own, so that any of them can be made again alone.
import { MAX_SEED, SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { mutated, type Prepared, prepare } from './mutate.js'
import { shrunk } from './shrink.js'
import type { FuzzTarget } from './target.js'
import { tried, usedBytes, watchRejections } from './trial.js'

/** Faults of one target that are told; then it ends. */
const MOST_FAULTS = 5
/** Inputs between two looks at clock and memory. */
const STRIDE = 64

export interface FuzzRun {
  readonly firstSeed: bigint
  /** It ends at the first of both. */
  readonly inputs: number
  readonly forMs: number
  /** Called before each input, so that somebody else can tell on which one it hangs. */
  readonly onSeed?: (seed: bigint) => void
}

export interface FoundFault {
  readonly target: string
  readonly seed: bigint
  readonly what: string
  /** The smallest input that shows it. */
  readonly input: Uint8Array
}

export interface FuzzResult {
  readonly target: string
  readonly inputs: number
  /** Inputs that the parser didn't refuse. */
  readonly taken: number
  readonly peakBytes: number
  readonly faults: readonly FoundFault[]
}

export async function fuzzTarget(target: FuzzTarget, run: FuzzRun): Promise<FuzzResult> {
  const prepared = await prepare(target, target.corpus ?? [])
  const endsAt = performance.now() + run.forMs
  const faults = new Map<string, FoundFault>()
  const unwatch = watchRejections()
  let [inputs, taken, peakBytes] = [0, 0, usedBytes()]
  try {
    while (inputs < run.inputs && faults.size < MOST_FAULTS) {
      const seed = (run.firstSeed + BigInt(inputs)) & MAX_SEED
      run.onSeed?.(seed)
      const input = inputOf(prepared, target.name, seed)
      const { isTaken, fault } = await tried(target, input)
      if (fault !== null && !faults.has(kindOf(fault))) {
        const smallest = await shrunk(
          input,
          async (smaller) => kindOf((await tried(target, smaller)).fault) === kindOf(fault),
        )
        faults.set(kindOf(fault), { target: target.name, seed, what: fault, input: smallest })
      }
      inputs += 1
      if (isTaken) taken += 1
      if (inputs % STRIDE !== 0) continue
      peakBytes = Math.max(peakBytes, usedBytes())
      if (performance.now() > endsAt) break
    }
  } finally {
    unwatch()
  }
  return { target: target.name, inputs, taken, peakBytes, faults: [...faults.values()] }
}

function inputOf(prepared: Prepared, name: string, seed: bigint): Uint8Array {
  return mutated(prepared, new SimulationRandom(seed).fork(name))
}

/** Errors from one place are one fault, whatever their messages say of the input. So are complaints that differ in a number. */
function kindOf(fault: string | null): string {
  if (fault === null) return ''
  const [, name, place] = /^(\w+): .* (at .*)$/s.exec(fault) ?? []
  return name === undefined || name === 'Fault' ? fault.replace(/\d+/g, '…') : `${name} ${place}`
}
