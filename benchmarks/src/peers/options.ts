// Parses the command line of `npm run bench:peers`.
import { parseNumberFlag, parseFlags, UsageError } from '../base/command-line.js'
import { MAX_KEYS, RANGE_ENTRIES } from '../cluster/level-load.js'
import { ROWS, type Selection, selected, SYSTEMS } from './comparisons.js'
import { parseRoundTrips, type RoundTrips } from './regions/round-trips.js'

export const USAGE: string = `usage: npm run bench:peers [-- options]
compares this library with other systems on this machine and checks the targets, in about 22 minutes
  --warm-up S         duration of each system's warm-up load (default 25)
  --rounds N          number of rounds, each of which measures every system (default 5, at least 3)
  --seconds S         duration of one measurement (default 1.5)
  --idle S            longest wait for an idle machine (default 20)
  --only NAME         only the comparisons that involve this system; comma-separated or repeated:
                      ${SYSTEMS.slice(0, 5).join(', ')},
                      ${SYSTEMS.slice(5, 10).join(', ')},
                      ${SYSTEMS.slice(10, 14).join(', ')},
                      ${SYSTEMS.slice(14).join(', ')}
  --systems NAMES     only the comparisons among these systems, comma-separated
  --rows LOADS        only these loads, comma-separated:
                      ${ROWS.slice(0, 6).join(', ')},
                      ${ROWS.slice(6).join(', ')}
  --checkouts FOLDERS other built checkouts, comma-separated, whose helios-* systems are measured in the same rounds
  --no-profiles       end after the rounds, without counting system calls or profiling
  --level             instead, compare a ReplicatedLevel with etcd and classic-level, in under four minutes. Its defaults are
                      3 rounds of 1 s, a warm-up of 1.5 s with each load, and data/bench/peers-level.json
  --keys N            with --level, the keys that are loaded first (default 250000)
  --regions           instead, compare with etcd over delayed links, in about four minutes. Its defaults are
                      3 rounds of 2 s, a warm-up of 1.5 s on two members, and data/bench/peers-regions.json
  --round-trips MS    with --regions, the round-trip times of a-b, a-c and b-c, where a leads (default 2,150,150)
  --directory PATH    data directory, on the disk to measure; created if missing (default data/bench)
  --json FILE         output file (default data/bench/peers.json)
  --strict            exit with code 1 if a required target is missed
exit code: 0 on success, 1 on failure, 2 for an invalid command line`

export interface PeersOptions extends Selection {
  readonly rounds: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly idleSeconds: number
  readonly skipsProfiles?: boolean | undefined
  /** The number of keys that `--level` uses; undefined without `--level`. */
  readonly keys?: number | undefined
  /** The distances that `--regions` uses; undefined without `--regions`. */
  readonly roundTrips?: RoundTrips | undefined
  readonly directory: string
  readonly json: string
  readonly strict: boolean
}

const SELECTING = ['only', 'systems', 'rows', 'checkouts'] as const
const DEFAULTS = { rounds: '5', seconds: '1.5', warmUp: '25', json: 'peers.json' }
const LEVEL_DEFAULTS = { rounds: '3', seconds: '1', warmUp: '1.5', json: 'peers-level.json', keys: '250000' }
const REGIONS_DEFAULTS = { rounds: '3', seconds: '2', warmUp: '1.5', json: 'peers-regions.json', trips: '2,150,150' }

/** @throws UsageError naming the argument and the value */
export function parsePeersOptions(args: readonly string[]): PeersOptions {
  const values = parse(args)
  const directory = values.directory ?? 'data/bench'
  const isLevel = values.level === true
  const selecting = SELECTING.find((flag) => values[flag] !== undefined)
  if (isLevel && selecting !== undefined) throw new UsageError(`--level has its own systems: leave out --${selecting}`)
  if (!isLevel && values.keys !== undefined) throw new UsageError('--keys works only with --level')
  const isRegions = values.regions === true
  const other = isLevel ? 'level' : selecting
  if (isRegions && other !== undefined) throw new UsageError(`--regions has its own systems: leave out --${other}`)
  if (!isRegions && values['round-trips'] !== undefined) throw new UsageError('--round-trips works only with --regions')
  const defaults = isLevel ? LEVEL_DEFAULTS : isRegions ? REGIONS_DEFAULTS : DEFAULTS
  const keysRange = { least: RANGE_ENTRIES, most: MAX_KEYS, isWhole: true }
  return {
    keys: isLevel ? parseNumberFlag('keys', values.keys ?? LEVEL_DEFAULTS.keys, keysRange) : undefined,
    roundTrips: isRegions ? parseRoundTrips(values['round-trips'] ?? REGIONS_DEFAULTS.trips) : undefined,
    rounds: parseNumberFlag('rounds', values.rounds ?? defaults.rounds, { least: 3, most: 1_000, isWhole: true }),
    seconds: parseNumberFlag('seconds', values.seconds ?? defaults.seconds, {
      least: 0.1,
      most: 3_600,
      isWhole: false,
    }),
    warmUpSeconds: parseNumberFlag('warm-up', values['warm-up'] ?? defaults.warmUp, {
      least: 0.1,
      most: 3_600,
      isWhole: false,
    }),
    idleSeconds: parseNumberFlag('idle', values.idle ?? '20', { least: 0, most: 3_600, isWhole: false }),
    skipsProfiles: values['no-profiles'],
    ...selectionOf(values),
    directory,
    json: values.json ?? `${directory}/${defaults.json}`,
    strict: values.strict ?? false,
  }
}

function parse(args: readonly string[]) {
  const value = { type: 'string' } as const
  const list = { type: 'string', multiple: true } as const
  const options = {
    rounds: value,
    seconds: value,
    'warm-up': value,
    idle: value,
    only: list,
    systems: list,
    rows: list,
    checkouts: list,
    'no-profiles': { type: 'boolean' },
    level: { type: 'boolean' },
    keys: value,
    regions: { type: 'boolean' },
    'round-trips': value,
    directory: value,
    json: value,
    strict: { type: 'boolean' },
  } as const
  return parseFlags({ args: [...args], options }).values
}

function selectionOf(values: ReturnType<typeof parse>): Selection {
  const listOf = (flag: keyof Selection) => (values[flag] ?? []).flatMap((text) => text.split(','))
  const wordsOf = <Word extends string>(flag: keyof Selection, words: readonly Word[]) =>
    listOf(flag).map((text) => {
      const word = words.find((each) => each === text)
      if (word === undefined) throw new UsageError(`--${flag} has '${text}': use ${words.join(', ')}`)
      return word
    })
  const selection = {
    only: wordsOf('only', SYSTEMS),
    systems: wordsOf('systems', SYSTEMS),
    rows: wordsOf('rows', ROWS),
    checkouts: listOf('checkouts'),
  }
  if (selected(selection, []).length === 0) {
    throw new UsageError('--only, --systems and --rows leave no two systems to compare: name more, or add --checkouts')
  }
  return selection
}
