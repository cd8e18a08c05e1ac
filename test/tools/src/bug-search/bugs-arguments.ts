// Parses the command line of `npm run bugs`, with a one-line error for any mistake.
import { oneOf } from '../../../../dist/base/option-checks.js'
import { parseCount, parseOptions, parseSeed, UsageError } from '../base/command-line.js'
import { MAX_SEED } from '../../../../dist/testing/base/prng.js'
import { bugNames } from '../bugs/index.js'

export interface BugsArguments {
  readonly bugs: readonly string[]
  readonly firstSeed: bigint
  readonly maxSeeds: number
  /** Number of hunts per bug. Their first seeds are `maxSeeds` apart. */
  readonly repeats: number
  /** File whose generated table is replaced. */
  readonly markdownFile: string | undefined
  readonly wantsHelp: boolean
}

export const BUGS_USAGE: string = `usage: npm run bugs -- [--bug NAME] [--seed S] [--max-seeds N] [--repeats K] [--markdown FILE]
  --bug NAME       only this seeded bug; may be given several times (default: all)
  --seed S         the first seed, 0 to 2^64-1 (default 1)
  --max-seeds N    how many seeds may find nothing before a bug counts as not found (default 2000)
  --repeats K      hunt each bug K times, from seeds N apart, for the median (default 1)
  --markdown FILE  write the table into FILE, between its two marker comments;
                   test/tools/seeded-bugs.md gets only the summary`

const MAX_SEEDS = 1_000_000
const MAX_REPEATS = 1_000

/** @throws UsageError that names the argument and the value */
export function parseBugsArguments(argv: readonly string[]): BugsArguments {
  const { bug, seed = '1', markdown: markdownFile, help: wantsHelp = false, ...counts } = parse(argv)
  const maxSeeds = parseCount('--max-seeds', counts['max-seeds'] ?? '2000', { most: MAX_SEEDS })
  const repeats = parseCount('--repeats', counts.repeats ?? '1', { most: MAX_REPEATS })
  const firstSeed = parseSeed(seed)
  if (firstSeed + BigInt(maxSeeds) * BigInt(repeats) - 1n > MAX_SEED) {
    throw new UsageError(
      `--seed ${seed} with ${repeats} times ${maxSeeds} seeds goes beyond the last seed, ${MAX_SEED}`,
    )
  }
  const unknown = bug?.find((name) => !bugNames().includes(name))
  if (unknown !== undefined) throw new UsageError(`unknown --bug '${unknown}': use ${oneOf(bugNames())}`)
  if (bug !== undefined && markdownFile !== undefined) {
    throw new UsageError(
      `--markdown writes the table of all bugs, but --bug is '${bug.join(', ')}': leave one of them out`,
    )
  }
  return { bugs: bug ?? bugNames(), firstSeed, maxSeeds, repeats, markdownFile, wantsHelp }
}

function parse(argv: readonly string[]) {
  const text = { type: 'string' } as const
  const names = { type: 'string', multiple: true } as const
  const counts = { 'max-seeds': text, repeats: text }
  return parseOptions(argv, { bug: names, seed: text, ...counts, markdown: text, help: { type: 'boolean' } })
}
