// Parses the command line of `npm run bench:peers`.
import { parseNumberFlag, parseFlags, UsageError } from '../base/command-line.js'
import { MAX_KEYS, RANGE_ENTRIES } from '../cluster/level-load.js'
import { SYSTEMS, type SystemName } from './comparisons.js'

export const USAGE: string = `usage: npm run bench:peers [-- options]
measures this library and other systems in turns, on this machine, in about ten minutes, and compares with what is expected
  --warm-up S         load on each system before the first measurement (default 25)
  --rounds N          times each system is measured then, in turns (default 5, at least 3)
  --seconds S         length of one measurement (default 1.5)
  --idle S            longest wait for an idle machine (default 20)
  --only NAME         only what this system is compared with; several with commas or by several --only:
                      ${SYSTEMS.slice(0, 5).join(', ')},
                      ${SYSTEMS.slice(5).join(', ')}
  --level             instead, a ReplicatedLevel next to etcd and classic-level, in under four minutes. Its defaults are
                      3 rounds of 1 s, a warm-up of 1.5 s with each load, and data/bench/peers-level.json
  --keys N            with --level, the keys that are loaded first (default 250000)
  --directory PATH    where the durable files lie: the disk that is measured. It is made if it is missing (default data/bench)
  --json FILE         where the result goes (default data/bench/peers.json)
  --strict            end with 1 when a floor is missed
exit: 0, 1 when something failed, 2 for a wrong command line`

export interface PeersOptions {
  readonly rounds: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly idleSeconds: number
  /** The systems selected with --only; empty means all. */
  readonly only: readonly SystemName[]
  /** The number of keys that `--level` uses; undefined without `--level`. */
  readonly keys?: number | undefined
  readonly directory: string
  readonly json: string
  readonly strict: boolean
}

const DEFAULTS = { rounds: '5', seconds: '1.5', warmUp: '25', json: 'peers.json' }
const LEVEL_DEFAULTS = { rounds: '3', seconds: '1', warmUp: '1.5', json: 'peers-level.json', keys: '250000' }

/** @throws UsageError naming the argument and the value */
export function parsePeersOptions(args: readonly string[]): PeersOptions {
  const values = parse(args)
  const directory = values.directory ?? 'data/bench'
  const isLevel = values.level === true
  if (isLevel && values.only !== undefined) throw new UsageError('--level has its own systems: leave out --only')
  if (!isLevel && values.keys !== undefined) throw new UsageError('--keys works only with --level')
  const defaults = isLevel ? LEVEL_DEFAULTS : DEFAULTS
  const keysRange = { least: RANGE_ENTRIES, most: MAX_KEYS, isWhole: true }
  return {
    keys: isLevel ? parseNumberFlag('keys', values.keys ?? LEVEL_DEFAULTS.keys, keysRange) : undefined,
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
    only: (values.only ?? []).flatMap((text) => text.split(',')).map(systemName),
    directory,
    json: values.json ?? `${directory}/${defaults.json}`,
    strict: values.strict ?? false,
  }
}

function parse(args: readonly string[]) {
  const value = { type: 'string' } as const
  const options = {
    rounds: value,
    seconds: value,
    'warm-up': value,
    idle: value,
    only: { type: 'string', multiple: true },
    level: { type: 'boolean' },
    keys: value,
    directory: value,
    json: value,
    strict: { type: 'boolean' },
  } as const
  return parseFlags({ args: [...args], options }).values
}

function systemName(text: string): SystemName {
  const name = SYSTEMS.find((system) => system === text)
  if (name === undefined) throw new UsageError(`--only has '${text}': use ${SYSTEMS.join(', ')}`)
  return name
}
