// The command line of `npm run chaos`.
import { parseCount, parseOptions, parseSeed, UsageError } from '../../../../../test/tools/dist/base/command-line.js'
import { SEEDED_BUGS, type SeededBug } from './chaos-run.js'
import { FAULT_KINDS, type FaultKind } from './faults/plan.js'

interface ChaosArguments {
  readonly forMs: number
  /** Null to use a random seed for each run. */
  readonly seed: bigint | null
  readonly kinds: readonly FaultKind[]
  readonly breakage: SeededBug | null
  readonly keeps: boolean
  /** Directory for a copy of each history; null for none. */
  readonly historiesTo: string | null
  /** Use proxies even where network namespaces are available. */
  readonly wantsProxies: boolean
  readonly wantsHelp: boolean
}

const MAX_MINUTES = 7 * 24 * 60

export const CHAOS_USAGE: string = `usage: npm run chaos -- [--minutes M | --seconds S] [--seed S] [--fault KIND] [--without KIND] [--break NAME] [--keep] [--proxies] [--histories DIR]
  --minutes M      how long to inject faults (default 1); recovery and checking take extra time
  --seconds S      the same in seconds
  --seed S         seeds the faults and the clients, 0 to 2^64-1 (default: random); with an odd seed the nodes have passwords
  --fault KIND     only this kind; may be repeated (default: all)
  --without KIND   leave this kind out; may be repeated
  --break NAME     plant a bug that the run must find: ${SEEDED_BUGS.join(', ')}
  --keep           keep histories, logs and data even if the run passes
  --proxies        cut links with proxies even where network namespaces are available
  --histories DIR  write the history of each round there, for npm run linearizability:compare
kinds: ${FAULT_KINDS.join(', ')}
With certificate, every port has TLS. With upgrade, the cluster starts on the previous release, which is built from git.`

/** @throws UsageError naming the invalid argument and its value */
export function parseChaosArguments(argv: readonly string[]): ChaosArguments {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  const given = parseOptions(argv, {
    minutes: text,
    seconds: text,
    seed: text,
    fault: { type: 'string', multiple: true },
    without: { type: 'string', multiple: true },
    break: text,
    keep: flag,
    histories: text,
    proxies: flag,
    help: flag,
  })
  return {
    forMs: durationOf(given.minutes, given.seconds),
    seed: given.seed === undefined ? null : parseSeed(given.seed),
    kinds: kindsOf(given.fault ?? FAULT_KINDS, given.without ?? []),
    breakage: given.break === undefined ? null : oneOf(SEEDED_BUGS, '--break', given.break),
    keeps: given.keep ?? false,
    historiesTo: given.histories ?? null,
    wantsProxies: given.proxies ?? false,
    wantsHelp: given.help ?? false,
  }
}

function durationOf(minutes: string | undefined, seconds: string | undefined): number {
  if (seconds === undefined) return 60_000 * parseCount('--minutes', minutes ?? '1', { most: MAX_MINUTES })
  if (minutes !== undefined) throw new UsageError('--minutes and --seconds are both given: use one of them')
  return 1_000 * parseCount('--seconds', seconds, { most: 60 * MAX_MINUTES })
}

function kindsOf(wanted: readonly string[], unwanted: readonly string[]): readonly FaultKind[] {
  const without = unwanted.map((name) => oneOf(FAULT_KINDS, '--without', name))
  const kinds = wanted.map((name) => oneOf(FAULT_KINDS, '--fault', name)).filter((kind) => !without.includes(kind))
  if (kinds.length === 0) throw new UsageError('--without leaves no kind of fault: keep at least one')
  return kinds
}

function oneOf<T extends string>(known: readonly T[], option: string, name: string): T {
  const found = known.find((each) => each === name)
  if (found !== undefined) return found
  throw new UsageError(`${option} is '${name}': use one of ${known.join(', ')}`)
}
