// Parses the command line of `npm run bench:peers`.
import { parseNumberFlag, parseFlags, UsageError } from '../base/command-line.js'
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
  readonly directory: string
  readonly json: string
  readonly strict: boolean
}

/** @throws UsageError naming the argument and the value */
export function parsePeersOptions(args: readonly string[]): PeersOptions {
  const values = parse(args)
  const directory = values.directory ?? 'data/bench'
  return {
    rounds: parseNumberFlag('rounds', values.rounds ?? '5', { least: 3, most: 1_000, isWhole: true }),
    seconds: parseNumberFlag('seconds', values.seconds ?? '1.5', { least: 0.1, most: 3_600, isWhole: false }),
    warmUpSeconds: parseNumberFlag('warm-up', values['warm-up'] ?? '25', { least: 0.1, most: 3_600, isWhole: false }),
    idleSeconds: parseNumberFlag('idle', values.idle ?? '20', { least: 0, most: 3_600, isWhole: false }),
    only: (values.only ?? []).flatMap((text) => text.split(',')).map(systemName),
    directory,
    json: values.json ?? `${directory}/peers.json`,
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
