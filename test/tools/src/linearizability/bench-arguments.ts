// Parses the command line of `npm run linearizability:bench`.
import { parseCount, parseOptions, parseSeed } from '../base/command-line.js'

interface BenchArguments {
  /** Number of operations in the large history. */
  readonly operationCount: number
  readonly seed: bigint
  /** Whether to fail if throughput is below the target. */
  readonly isStrict: boolean
  readonly wantsHelp: boolean
}

/** Smallest useful history size, since the throughput target assumes a warmed-up JIT. */
const MIN_OPERATIONS = 10_000
const MAX_OPERATIONS = 10_000_000

export const BENCH_USAGE: string = `usage: npm run linearizability:bench -- [--operations N] [--seed S] [--strict]
  --operations N   in the big linearizable history, ${MIN_OPERATIONS} to ${MAX_OPERATIONS} (default 1000000)
  --seed S         decides the histories, 0 to 2^64-1 (default 1)
  --strict         end with 1 if it checks fewer than 300000 operations a second`

/** @throws UsageError naming the invalid argument and its value */
export function parseBenchArguments(argv: readonly string[]): BenchArguments {
  const { operations = '1000000', seed = '1', strict: isStrict = false, help: wantsHelp = false } = parse(argv)
  const operationCount = parseCount('--operations', operations, { least: MIN_OPERATIONS, most: MAX_OPERATIONS })
  return { operationCount, seed: parseSeed(seed), isStrict, wantsHelp }
}

function parse(argv: readonly string[]) {
  const text = { type: 'string' } as const
  return parseOptions(argv, { operations: text, seed: text, strict: { type: 'boolean' }, help: { type: 'boolean' } })
}
