// Parses the command line of `npm run endurance`, with a one-line error for any mistake.
import { existsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseCount, parseOptions, parseSeed, UsageError } from '../base/command-line.js'

export interface EnduranceArguments {
  readonly minutes: number
  readonly stateBytes: number
  readonly volumeBytes: number
  readonly seed: bigint
  /** The built checkout whose library the members run. */
  readonly library: string
  /** Where the run creates its temporary directory. */
  readonly directory: string
  readonly wantsHelp: boolean
}

export const MIB: number = 1024 * 1024
/** Space for what doesn't grow with the state: the shortest log, LevelDB's upper levels and the node's reserve. */
const FIXED_VOLUME_MIB = 512
const THIS_CHECKOUT = fileURLToPath(new URL('../../../..', import.meta.url))

export const ENDURANCE_USAGE: string = `usage: npm run endurance -- [--minutes N] [--state-mib N] [--volume-mib N] [--seed S] [--library DIR] [--directory PATH]
  --minutes N       how long to run after loading the state; the first round is always completed (default 90)
  --state-mib N     the size of the state (default 1024)
  --volume-mib N    the size of each member's volume (default four times the state, plus ${FIXED_VOLUME_MIB})
  --seed S          of the schedule and the writes, 0 to 2^64-1 (default 1)
  --library DIR     run the library of another built checkout (default this one)
  --directory PATH  where the volumes, backups and logs are stored (default the system's temporary directory)`

/** @throws UsageError that names the argument and the value */
export function parseEnduranceArguments(argv: readonly string[]): EnduranceArguments {
  const text = { type: 'string' } as const
  const given = parseOptions(argv, {
    minutes: text,
    'state-mib': text,
    'volume-mib': text,
    seed: text,
    library: text,
    directory: text,
    help: { type: 'boolean' },
  })
  const stateMib = parseCount('--state-mib', given['state-mib'] ?? '1024', { least: 8, most: 65_536 })
  const volumeMib = given['volume-mib'] ?? String(4 * stateMib + FIXED_VOLUME_MIB)
  const library = resolve(given.library ?? THIS_CHECKOUT)
  if (!existsSync(join(library, 'dist/index.js'))) {
    throw new UsageError(`--library is '${library}', which has no dist/index.js: name a checkout, and build it`)
  }
  return {
    minutes: parseCount('--minutes', given.minutes ?? '90', { least: 0, most: 10_080 }),
    stateBytes: stateMib * MIB,
    volumeBytes: parseCount('--volume-mib', volumeMib, { least: 16, most: 1_048_576 }) * MIB,
    seed: parseSeed(given.seed ?? '1'),
    library,
    directory: resolve(given.directory ?? tmpdir()),
    wantsHelp: given.help ?? false,
  }
}
