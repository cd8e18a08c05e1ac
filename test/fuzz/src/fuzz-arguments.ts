// Parses the command line of `npm run fuzz`.
import { parseCount, parseOptions, parseSeed, UsageError } from '../../tools/dist/base/command-line.js'
import { targetsWith } from './target-lists.js'

export interface FuzzArguments {
  /** Names of the requested targets, or of all targets if none was requested. */
  readonly targets: readonly string[]
  readonly lists: readonly string[]
  /** Seed of the first input, or null to pick a random one for each run. */
  readonly firstSeed: bigint | null
  /** Maximum number of inputs per target. */
  readonly inputs: number
  /** Time limit for the whole run. */
  readonly forMs: number
  readonly wantsHelp: boolean
}

export const FUZZ_USAGE: string = `usage: npm run fuzz -- [--minutes M] [--target NAME] [--seed S] [--inputs N] [--list MODULE]
  --minutes M    how long, shared by the targets (default 1; with --inputs as long as it takes)
  --target NAME  only this parser; may be given several times (default: all)
  --seed S       of the first input, 0 to 2^64-1; the next one has S + 1 (default: random)
  --inputs N     how many inputs each target gets at most
  --list MODULE  more targets: a module that exports TARGETS`

const MAX_MINUTES = 24 * 60
const MAX_INPUTS = 1_000_000_000

/** @throws UsageError naming the invalid argument and its value */
export async function parseFuzzArguments(argv: readonly string[]): Promise<FuzzArguments> {
  const text = { type: 'string' } as const
  const {
    target: names,
    list: lists = [],
    help = false,
    ...given
  } = parseOptions(argv, {
    minutes: text,
    target: { type: 'string', multiple: true },
    list: { type: 'string', multiple: true },
    seed: text,
    inputs: text,
    help: { type: 'boolean' },
  })
  const known = (await targetsWith(lists)).map(({ name }) => name)
  const unknown = names?.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new UsageError(`unknown --target '${unknown}': there are ${known.join(', ')}`)
  const inputs = given.inputs === undefined ? MAX_INPUTS : parseCount('--inputs', given.inputs, { most: MAX_INPUTS })
  const least = given.inputs === undefined ? '1' : String(MAX_MINUTES)
  const minutes = parseCount('--minutes', given.minutes ?? least, { most: MAX_MINUTES })
  return {
    targets: known.filter((name) => names === undefined || names.includes(name)),
    lists,
    firstSeed: given.seed === undefined ? null : parseSeed(given.seed),
    inputs,
    forMs: minutes * 60_000,
    wantsHelp: help,
  }
}
