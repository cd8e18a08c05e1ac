// Parses the command line of `npm run crash`, with a one-line error for any mistake.
import { oneOf } from '../../../../dist/base/option-checks.js'
import { parseCount, parseOptions, parseSeed, UsageError } from '../base/command-line.js'
import { CRASH_STORES } from './crash-stores.js'

interface CrashArguments {
  /** The stores to test: a single one, except for `--damage` without `--store`. */
  readonly stores: readonly string[]
  readonly task: (typeof TASKS)[number]
  /** Number of kills, faults, disk rollbacks or bit flips. */
  readonly count: number
  readonly seed: bigint
  /** Where the logs are stored; a temporary directory by default. */
  readonly directory: string | undefined
  readonly wantsHelp: boolean
}

const TASKS = ['kills', 'flips', 'put-backs', 'state-kills', 'level-faults', 'transaction-kills', 'damage'] as const
const STORES = Object.keys(CRASH_STORES)
const DEFAULT_STORE = 'level'
const STATES_STORE = 'wal'
const MAX_COUNT = 1_000_000
const DEFAULT_KILLS = '300'

export const CRASH_USAGE: string = `usage: npm run crash -- [--store NAME] [--kills N | --flips N | --put-backs N | --state-kills N | --level-faults N | --transaction-kills N | --damage] [--seed S] [--directory PATH]
  --store NAME      the log store: ${STORES.join(', ')} (default ${DEFAULT_STORE}, with --state-kills and --level-faults ${STATES_STORE}, with --damage all)
  --kills N         kill a process that writes so often, and look at what is left (default ${DEFAULT_KILLS})
  --flips N         turn one bit in the files of a closed log so often, and look at what the store says
  --put-backs N     put the disk of one of three nodes back to an earlier moment so often, while clients write
  --state-kills N   kill nodes with states on disk so often, around commits and restores, while clients write and retry
  --level-faults N  kill, partition or pause the nodes of a ReplicatedLevel so often (5 or more), and check linearizability
  --transaction-kills N
                    kill nodes that run transactions so often, mostly leaders, and check every call's outcome
  --damage          damage the files of a log in many ways, and print what a start says and what is lost, as a table
  --seed S          of the moments and bits, 0 to 2^64-1 (default 1)
  --directory PATH  where the logs lie: the disk that is tried (default the system's temporary directory)`

/** @throws UsageError that names the argument and the value */
export function parseCrashArguments(argv: readonly string[]): CrashArguments {
  const given = parse(argv)
  const { store, seed = '1', directory, help: wantsHelp = false } = given
  if (store !== undefined && !STORES.includes(store)) {
    throw new UsageError(`unknown --store '${store}': use ${oneOf(STORES)}`)
  }
  const tasks = TASKS.filter((task) => given[task] !== undefined)
  if (tasks.length > 1) throw new UsageError(`--${tasks.join(' and --')} are runs of their own: use one`)
  const [task = 'kills'] = tasks
  const count = task === 'damage' ? 0 : parseCount(`--${task}`, given[task] ?? DEFAULT_KILLS, { most: MAX_COUNT })
  const defaultStore = task === 'state-kills' || task === 'level-faults' ? STATES_STORE : DEFAULT_STORE
  const stores = store === undefined && task === 'damage' ? STORES : [store ?? defaultStore]
  return { stores, task, count, seed: parseSeed(seed), directory, wantsHelp }
}

function parse(argv: readonly string[]) {
  const text = { type: 'string' } as const
  return parseOptions(argv, {
    store: text,
    kills: text,
    flips: text,
    'put-backs': text,
    'state-kills': text,
    seed: text,
    directory: text,
    'level-faults': text,
    'transaction-kills': text,
    damage: { type: 'boolean' },
    help: { type: 'boolean' },
  })
}
