// The command line of `npm run chaos`.
import { parseCount, parseOptions, parseSeed, UsageError } from '../../../../../dist/testing/base/command-line.js'
import { BREAKAGES, type Breakage } from './chaos-run.js'
import { FAULT_KINDS, type FaultKind } from './faults/plan.js'

interface ChaosArguments {
  readonly minutes: number
  /** Null: a new one for each run. */
  readonly seed: bigint | null
  readonly kinds: readonly FaultKind[]
  readonly breakage: Breakage | null
  readonly keeps: boolean
  /** Directory for a copy of each history; null for none. */
  readonly historiesTo: string | null
  /** Even where the run could have networks of its own. */
  readonly wantsProxies: boolean
  readonly wantsHelp: boolean
}

const MAX_MINUTES = 7 * 24 * 60

export const CHAOS_USAGE: string = `usage: npm run chaos -- [--minutes M] [--seed S] [--fault KIND] [--break NAME] [--keep] [--proxies] [--histories DIR]
  --minutes M   how long faults come (default 1); recovering and judging take some time more
  --seed S      of the faults and of what the clients do, 0 to 2^64-1 (default: random); with an odd one the nodes have passwords
  --fault KIND  only this kind; may be given several times (default: all)
  --break NAME  a fault on purpose that the run has to find: ${BREAKAGES.join(', ')}
  --keep        keeps histories, logs and data of a run without a fault, too
  --proxies     cuts links by proxies even where the run could have networks of its own
  --histories DIR  writes the history of each round there, for npm run judges
kinds: ${FAULT_KINDS.join(', ')}`

/** @throws UsageError that names the argument and the value */
export function parseChaosArguments(argv: readonly string[]): ChaosArguments {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  const given = parseOptions(argv, {
    minutes: text,
    seed: text,
    fault: { type: 'string', multiple: true },
    break: text,
    keep: flag,
    histories: text,
    proxies: flag,
    help: flag,
  })
  return {
    minutes: parseCount('--minutes', given.minutes ?? '1', { most: MAX_MINUTES }),
    seed: given.seed === undefined ? null : parseSeed(given.seed),
    kinds: given.fault === undefined ? FAULT_KINDS : given.fault.map((name) => oneOf(FAULT_KINDS, '--fault', name)),
    breakage: given.break === undefined ? null : oneOf(BREAKAGES, '--break', given.break),
    keeps: given.keep ?? false,
    historiesTo: given.histories ?? null,
    wantsProxies: given.proxies ?? false,
    wantsHelp: given.help ?? false,
  }
}

function oneOf<T extends string>(known: readonly T[], option: string, name: string): T {
  const found = known.find((each) => each === name)
  if (found !== undefined) return found
  throw new UsageError(`${option} is '${name}': use one of ${known.join(', ')}`)
}
