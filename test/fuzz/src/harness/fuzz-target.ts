// Runs one fuzz target against many inputs. Each input has its own seed, so it can be reproduced in isolation.
import { MAX_SEED, SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { mutate, type Prepared, prepare } from './mutate.js'
import { shrinkInput } from './shrink.js'
import type { FuzzTarget } from './target.js'
import { runTrial, usedBytes, watchRejections } from './trial.js'

/** Fuzzing of a target stops after this many distinct failures. */
const MAX_FAULTS = 5
/** Number of inputs between checks of the clock and memory usage. */
const STRIDE = 64

export interface FuzzRun {
  readonly firstSeed: bigint
  /** The run ends after `inputs` inputs or `forMs`, whichever comes first. */
  readonly inputs: number
  readonly forMs: number
  /** Called before each input, so that another thread can identify an input that hangs. */
  readonly onSeed?: (seed: bigint) => void
}

export interface FoundFault {
  readonly target: string
  readonly seed: bigint
  readonly what: string
  /** Smallest input found that reproduces the failure. */
  readonly input: Uint8Array
}

export interface FuzzResult {
  readonly target: string
  readonly inputs: number
  /** Number of inputs that the parser accepted. */
  readonly taken: number
  readonly peakBytes: number
  readonly faults: readonly FoundFault[]
}

export async function fuzzTarget(target: FuzzTarget, run: FuzzRun): Promise<FuzzResult> {
  const prepared = await prepare(target, target.corpus ?? [])
  const endsAt = performance.now() + run.forMs
  const faults = new Map<string, FoundFault>()
  const unwatch = watchRejections()
  let inputs = 0
  let taken = 0
  let peakBytes = usedBytes()
  try {
    while (inputs < run.inputs && faults.size < MAX_FAULTS) {
      const seed = (run.firstSeed + BigInt(inputs)) & MAX_SEED
      run.onSeed?.(seed)
      const input = inputOf(prepared, target.name, seed)
      const { isTaken, fault } = await runTrial(target, input)
      if (fault !== null && !faults.has(kindOf(fault))) {
        const smallest = await shrinkInput(
          input,
          async (smaller) => kindOf((await runTrial(target, smaller)).fault) === kindOf(fault),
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
  return mutate(prepared, new SimulationRandom(seed).fork(name))
}

/**
 * Returns a key for deduplicating failures. Errors thrown from the same location share a key regardless of their
 * message, as do `Fault` messages that differ only in numbers.
 */
function kindOf(fault: string | null): string {
  if (fault === null) return ''
  const [, name, place] = /^(\w+): .* (at .*)$/s.exec(fault) ?? []
  return name === undefined || name === 'Fault' ? fault.replace(/\d+/g, '…') : `${name} ${place}`
}
