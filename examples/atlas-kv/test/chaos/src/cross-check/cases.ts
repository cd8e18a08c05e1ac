// Produces the test histories for both checkers: each source history unchanged, then with one operation mutated.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { textOf } from '../../../../../../dist/base/errors.js'
import { UsageError } from '../../../../../../test/tools/dist/base/command-line.js'
import { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import { correctHistory } from '../../../../../../test/tools/dist/linearizability/bench-history.js'
import { runSeed } from '../../../../../../test/tools/dist/sim/run-seed.js'
import { readHistory } from '../checker/history.js'
import { type Calls, MUTATIONS, mutateHistory, SCRIPT_MUTATION } from './mutations.js'

export interface Case {
  /** Description of the history's source, detailed enough to reproduce it. */
  readonly origin: string
  /** Label of the history's row in the report. */
  readonly kind: string
  readonly history: Calls
  /** Expected verdict, or null if it isn't known in advance. */
  readonly expected: 'ok' | 'illegal' | null
}

const GENERATED = { operationCount: 500, keyCount: 4, clientCount: 5, unknownRatio: 0.03 }

/**
 * Yields cases indefinitely: for each seed, a simulator history and a generated key-value history, each followed by a
 * mutated copy.
 */
export async function* generatedCases(firstSeed: bigint): AsyncGenerator<Case> {
  for (let seed = firstSeed; ; seed++) {
    const random = new SimulationRandom(seed)
    const { history = [], violation } = await runSeed(seed, { wantsHistory: true })
    if (violation !== null) throw new Error(`npm run sim -- --seed ${seed} --seeds 1 finds a violation: ${violation}`)
    const sources = { simulated: history, generated: correctHistory(random.fork('store'), GENERATED) }
    const at = Number(seed % BigInt(MUTATIONS.length))
    for (const [kind, calls] of Object.entries(sources)) {
      const source = { origin: `seed ${seed}`, kind, history: calls, expected: 'ok' } as const
      yield source
      yield* mutatedCopiesOf(source, MUTATIONS.slice(at, at + 1), random.fork(kind))
    }
  }
}

/**
 * Yields each history file in the directory, followed by one copy per mutation.
 * @throws UsageError if there are no history files or one can't be read
 */
export async function* recordedCases(directory: string, seed: bigint): AsyncGenerator<Case> {
  const names = await orUsageError(directory, () => readdirSync(directory).filter((name) => name.endsWith('.ndjson')))
  if (names.length === 0) throw new UsageError(`--histories ${directory} has no files *.ndjson`)
  for (const name of names.sort()) {
    const origin = join(directory, name)
    const history = await orUsageError(origin, () => readHistory(origin))
    const source = { origin, kind: 'recorded', history, expected: null }
    yield source
    yield* mutatedCopiesOf(source, [...MUTATIONS, SCRIPT_MUTATION], new SimulationRandom(seed).fork(name))
  }
}

function* mutatedCopiesOf(source: Case, changes: typeof MUTATIONS, random: SimulationRandom): Generator<Case> {
  for (const change of changes) {
    const history = mutateHistory(source.history, change, random)
    const kind = `${source.kind}, ${change.name}`
    if (history !== null) yield { ...source, kind, history, expected: change.isIllegal ? 'illegal' : null }
  }
}

async function orUsageError<T>(path: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    throw new UsageError(`--histories: ${path} can't be read: ${textOf(error)}`)
  }
}
