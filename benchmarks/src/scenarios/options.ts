// Parses the command line of `npm run bench`. A benchmark accepts the options that it has defaults for, and each
// default also determines the option's type: a list, a number, a string or a boolean flag.
import type { Placement } from '../cluster/cluster.js'
import { type Help, parseNumberFlag, parseFlags, type Range, UsageError } from '../base/command-line.js'
import { VARIANTS } from '../cluster/large-state-calls.js'
import { PROTECTIONS } from '../cluster/protection.js'
import { BEST_STORE, DURABLE_STORES, STORES } from '../cluster/stores.js'

const PLACEMENTS: readonly Placement[] = ['processes', 'memory']
const COMMON = { directory: 'data/bench', idleSeconds: 20 }
/** The targets assume a cluster that has been warmed up for this long. */
const WARM = { warmUpSeconds: 25 }
const ROUNDS = { rounds: 5, seconds: 2, ...WARM }
const CHECKOUTS = { checkouts: [] as readonly string[] }
/** The default options of the benchmarks that restart every system in each round. */
const APPLICATIONS = { ...COMMON, ...CHECKOUTS, packages: '' }
const QUEUE_SYSTEMS = ['queue1', 'queue3', 'bullmq1', 'bullmq3', 'redis', 'everysec', 'postgres'] as const
const QUEUE_ROWS = ['adds', 'jobs', 'start', 'memory', 'idle'] as const
const KILLED_SYSTEMS = ['queue3', 'bullmq3', 'redis', 'everysec', 'postgres'] as const
const KILL_ROWS = ['worker', 'gone', 'leader'] as const
const WEB_SYSTEMS = ['helios', 'everysec', 'redis'] as const
const WEB_ROWS = ['sessions', 'limits', 'broadcasts'] as const
const LAYERS = ['alone', 'map', 'node'] as const
const INSTRUMENTS = ['metrics', 'traces', 'recorder'] as const
const TUNINGS = ['failovers', 'batches', 'starts'] as const

/** Widens the type of an option's default list of words, so that the option also accepts any subset of those words. */
const someOf = <Word extends string>(words: readonly Word[]): readonly Word[] => words

/** The question that each benchmark answers, and its defaults. */
export const BENCHMARKS = {
  targets: {
    question: 'does the library do what it is held to? (what runs without a name)',
    defaults: { ...COMMON, long: false, only: [] as readonly string[], strict: false },
  },
  propose: {
    question: 'how many proposals a second, and how long does each take?',
    defaults: {
      ...COMMON,
      ...ROUNDS,
      seconds: 1,
      warmUpSeconds: 2.5,
      placements: PLACEMENTS,
      stores: STORES,
      proposers: [1, 16, 64, 256, 1_024],
      sizes: [256, 4_096],
    },
  },
  latency: {
    question: 'how long does one proposer wait, compared with a durable write, a round trip and bare Node?',
    defaults: { ...COMMON, ...CHECKOUTS, ...ROUNDS, stores: DURABLE_STORES, commandBytes: 256 },
  },
  'thread-pool': {
    question: "how much do the application's password hashes delay a write?",
    defaults: { ...COMMON, ...CHECKOUTS, rounds: 3, seconds: 2, warmUpSeconds: 10, hashes: 8 },
  },
  'large-commands': {
    question: 'how long do commands of many MiB block the event loop, and do they cause elections?',
    defaults: { ...COMMON, ...CHECKOUTS, rounds: 5, seconds: 3, warmUpSeconds: 3, commandMebibytes: 15, proposers: 1 },
  },
  reads: {
    question: 'what does a read cost at each consistency, on the leader and on a follower?',
    defaults: { ...COMMON, ...ROUNDS, seconds: 1, store: BEST_STORE, readers: [1, 64] },
  },
  cost: {
    question: 'what does a proposal take of processors, disk and network, at first and when warm?',
    defaults: {
      ...COMMON,
      ...ROUNDS,
      warmUpSeconds: 30,
      stores: STORES,
      proposers: [1, 64],
      commandBytes: 256,
      profile: '',
    },
  },
  memory: {
    question: 'what does a proposal in flight hold in memory?',
    defaults: { ...COMMON, rounds: 5, store: BEST_STORE, proposals: 20_000, sizes: [16, 256, 4_096] },
  },
  nodes: {
    question: 'what does a larger cluster cost?',
    defaults: { ...COMMON, ...ROUNDS, store: BEST_STORE, nodes: [1, 3, 5, 7], proposers: 64, commandBytes: 256 },
  },
  learners: {
    question: 'what do processes of helios-raft/cluster without a vote cost three voters?',
    defaults: {
      ...COMMON,
      ...CHECKOUTS,
      rounds: 5,
      seconds: 1,
      loneCalls: 3_000,
      warmUpSeconds: 15,
      learners: [0, 6, 20],
      proposers: [1, 64],
      commandBytes: 256,
    },
  },
  protection: {
    question: 'what do encryption and proofs of identity between nodes cost?',
    defaults: {
      ...COMMON,
      ...ROUNDS,
      seconds: 1,
      store: BEST_STORE,
      protections: PROTECTIONS,
      proposers: [1, 64],
      commandBytes: 256,
    },
  },
  core: {
    question: 'what does the protocol itself cost, without any waiting?',
    defaults: { ...COMMON, rounds: 5, seconds: 1, warmUpSeconds: 1, batches: [1, 16, 64, 256], commandBytes: 256 },
  },
  failover: {
    question: 'how long are writes away when the leader is gone?',
    defaults: { ...COMMON, rounds: 11, store: BEST_STORE, faults: ['kill', 'stop', 'cut'] as readonly FaultName[] },
  },
  locks: {
    question: 'what does a lock of helios-raft/cluster cost, and does it hold while leaders are killed?',
    defaults: { ...COMMON, waiters: [1, 100, 1_000], locks: 100, kills: 5 },
  },
  start: {
    question: 'how long does an application take from `node app.mjs` to its first answered call?',
    defaults: { ...COMMON, rounds: 7, package: '' },
  },
  restart: {
    question: 'how long does a node take to start with a long log?',
    defaults: {
      ...COMMON,
      rounds: 5,
      stores: DURABLE_STORES,
      entries: [10_000, 100_000, 1_000_000],
      commandBytes: 256,
    },
  },
  snapshot: {
    question: 'what do writers notice of a snapshot?',
    defaults: {
      ...COMMON,
      rounds: 5,
      seconds: 3,
      ...WARM,
      store: BEST_STORE,
      keys: 1_000_000,
      proposers: 16,
      commandBytes: 256,
    },
  },
  'snapshot-memory': {
    question: 'how much memory does it take to write, send, restore and back up a large snapshot?',
    defaults: { ...COMMON, stores: DURABLE_STORES, mebibytes: 1_024 },
  },
  'large-state': {
    question: 'what do a restart and a new follower cost with a state on disk that is larger than memory?',
    defaults: { ...COMMON, restarts: 7, variants: VARIANTS, stateMebibytes: [100, 5_120], writeRate: 2 },
  },
  soak: {
    question: 'does a proposal cost more, or memory grow, as the log does?',
    defaults: { ...COMMON, store: BEST_STORE, proposals: 10_000_000, proposers: 64, commandBytes: 256 },
  },
  'catch-up': {
    question: 'what do writers notice while a node that was away gets a snapshot?',
    defaults: {
      ...COMMON,
      store: BEST_STORE,
      writes: 1_000_000,
      keys: 1_000_000,
      seconds: 10,
      proposers: 16,
      commandBytes: 256,
    },
  },
  queue: {
    question: 'how do queues compare with BullMQ on Redis and on PostgreSQL, cold and warm?',
    defaults: {
      ...APPLICATIONS,
      rounds: 3,
      queueSystems: someOf(QUEUE_SYSTEMS),
      queueRows: someOf(QUEUE_ROWS),
      loneCalls: 3_000,
      jobs: 20_000,
    },
  },
  'queue-kills': {
    question: 'what does a queue lose or repeat after `kill -9`, and how long does it pause?',
    defaults: { ...APPLICATIONS, queueKills: 10, killedSystems: someOf(KILLED_SYSTEMS), killRows: someOf(KILL_ROWS) },
  },
  web: {
    question: 'how do sessions, rate limits and Socket.IO compare with the usual packages on Redis, cold and warm?',
    defaults: {
      ...APPLICATIONS,
      rounds: 3,
      webSystems: someOf(WEB_SYSTEMS),
      webRows: someOf(WEB_ROWS),
      requests: 50_000,
    },
  },
  'map-reads': {
    question: 'what does a replicated map cost next to a plain Map, in reads and in memory?',
    defaults: { ...COMMON, rounds: 15, keys: 100_000 },
  },
  'map-writes': {
    question: 'what does a write cost through a map and through a bare node, and how soon do followers have it?',
    defaults: {
      ...COMMON,
      ...CHECKOUTS,
      rounds: 5,
      seconds: 2,
      layers: someOf(LAYERS),
      loneCalls: 4_000,
      proposers: [1, 64, 256],
      isolatedWrites: 60,
      onFollower: false,
    },
  },
  instrumentation: {
    question: 'what do metrics, traces and the flight recorder cost?',
    defaults: { ...COMMON, rounds: 7, instruments: someOf(INSTRUMENTS), proposals: 4_096 },
  },
  tuning: {
    question: 'what do timeouts, batching and snapshots change?',
    defaults: { ...COMMON, tunings: someOf(TUNINGS), seconds: 2, entries: [10_000, 100_000, 1_000_000] },
  },
  render: {
    question: 'writes the results into the documentation, with charts',
    defaults: { directory: 'data/bench', page: 'benchmarks/measurements.md', sections: [] as readonly string[] },
  },
}

export type FaultName = 'kill' | 'stop' | 'cut'
export type BenchmarkName = keyof typeof BENCHMARKS
export type OptionsOf<N extends BenchmarkName> = Readonly<(typeof BENCHMARKS)[N]['defaults']> & {
  /** Output file for the result. */
  readonly json: string
}

export type CommandLine = {
  readonly [N in BenchmarkName]: { readonly benchmark: N; readonly options: OptionsOf<N> }
}[BenchmarkName]

interface Flag {
  readonly flag: string
  readonly help: string
  readonly range?: Range
  readonly words?: readonly string[]
}

const count = (least: number, most: number): Range => ({ least, most, isWhole: true })
const STORE_WORDS: Pick<Flag, 'words'> = { words: STORES }
const SECONDS = { least: 0.1, most: 3_600, isWhole: false }
const CALLERS = count(1, 100_000)
const BYTES = count(1, 1024 * 1024)

const FLAGS: { readonly [field: string]: Flag } = {
  rounds: { flag: 'rounds', help: 'times each variant is measured, in turns', range: count(3, 1_000) },
  seconds: { flag: 'seconds', help: 'length of one measurement, s', range: SECONDS },
  warmUpSeconds: {
    flag: 'warm-up',
    help: 'load on a new cluster before the first one, s',
    range: { ...SECONDS, least: 0 },
  },
  idleSeconds: { flag: 'idle', help: 'longest wait for an idle machine, s', range: { ...SECONDS, least: 0 } },
  placements: { flag: 'placements', help: 'where the three nodes are', words: PLACEMENTS },
  stores: { flag: 'stores', help: 'where the log is', ...STORE_WORDS },
  store: { flag: 'store', help: 'where the log is', ...STORE_WORDS },
  protections: { flag: 'protections', help: 'what is between the nodes', words: PROTECTIONS },
  faults: { flag: 'faults', help: 'what happens to the leader', words: ['kill', 'stop', 'cut'] },
  proposers: { flag: 'proposers', help: 'calls in flight', range: CALLERS },
  readers: { flag: 'readers', help: 'calls in flight', range: CALLERS },
  batches: { flag: 'batches', help: 'proposals that are stepped together', range: CALLERS },
  commandBytes: { flag: 'bytes', help: 'size of a command, and of a value, bytes', range: BYTES },
  sizes: { flag: 'bytes', help: 'sizes of a command, bytes', range: BYTES },
  commandMebibytes: { flag: 'mib', help: 'size of a command, MiB', range: count(1, 15) },
  hashes: { flag: 'hashes', help: 'calls of scrypt in flight in a process', range: count(1, 1_000) },
  waiters: { flag: 'waiters', help: 'calls that want one lock at once', range: CALLERS },
  locks: { flag: 'locks', help: 'locks that all processes want', range: count(1, 10_000) },
  kills: { flag: 'kills', help: 'leaders that are killed meanwhile', range: count(0, 1_000) },
  nodes: { flag: 'nodes', help: 'sizes of the cluster', range: count(1, 15) },
  learners: { flag: 'learners', help: 'processes without a vote; ratios are to the first', range: count(0, 61) },
  entries: { flag: 'entries', help: 'lengths of the log', range: count(1, 1e8) },
  proposals: { flag: 'proposals', help: 'how many are made', range: count(1, 1e9) },
  writes: { flag: 'writes', help: 'writes that the node misses', range: count(1, 1e9) },
  keys: { flag: 'keys', help: 'keys that make up the state', range: count(1, 1e8) },
  mebibytes: { flag: 'mib', help: 'size of the snapshot, MiB', range: count(1, 1e6) },
  stateMebibytes: { flag: 'mib', help: 'sizes of the state, MiB; ratios are to the smallest', range: count(1, 1e8) },
  restarts: { flag: 'restarts', help: 'kills at each size', range: count(1, 1_000) },
  variants: { flag: 'variants', help: 'whether the state machine has a `disk`', words: VARIANTS },
  writeRate: {
    flag: 'rate',
    help: 'writes while a follower joins, MiB/s',
    range: { least: 0.1, most: 1_000, isWhole: false },
  },
  queueSystems: { flag: 'systems', help: 'what stores the jobs', words: QUEUE_SYSTEMS },
  queueRows: { flag: 'rows', help: 'what is reported', words: QUEUE_ROWS },
  loneCalls: { flag: 'lone', help: 'calls of a single caller that warm up each system', range: count(1, 1e6) },
  jobs: { flag: 'jobs', help: 'jobs of 64 callers in the warm-up, and again when warm', range: count(1, 1e6) },
  queueKills: { flag: 'kills', help: 'kills of each system', range: count(1, 1_000) },
  killedSystems: { flag: 'systems', help: 'what stores the jobs', words: KILLED_SYSTEMS },
  killRows: { flag: 'rows', help: 'what is killed', words: KILL_ROWS },
  webSystems: { flag: 'systems', help: 'what stores sessions and limits', words: WEB_SYSTEMS },
  webRows: { flag: 'rows', help: 'what is measured', words: WEB_ROWS },
  requests: { flag: 'requests', help: 'requests that warm up each system', range: count(1, 1e7) },
  layers: { flag: 'rows', help: 'one process with a map, three of them, or three bare nodes', words: LAYERS },
  isolatedWrites: { flag: 'isolated', help: 'writes to an idle cluster, whose lag is measured', range: count(1, 1e5) },
  onFollower: { flag: 'follower', help: "the callers are in a follower's process instead of the leader's" },
  instruments: { flag: 'rows', help: 'what is measured', words: INSTRUMENTS },
  tunings: { flag: 'rows', help: 'what is measured', words: TUNINGS },
  checkouts: { flag: 'checkouts', help: 'folders of other built checkouts, which take turns with this one' },
  packages: { flag: 'packages', help: 'where BullMQ and the clients are installed (default DIRECTORY/packages)' },
  long: { flag: 'long', help: 'also what takes many minutes' },
  strict: { flag: 'strict', help: 'end with 1 when a floor is missed' },
  only: { flag: 'only', help: 'these benchmarks alone, by their names below, with commas' },
  profile: {
    flag: 'profile',
    help: 'file for the CPU profile of the leader (default DIRECTORY/profiles/cost.cpuprofile)',
  },
  package: { flag: 'package', help: 'folder of the unpacked package that is started (default: this checkout)' },
  sections: { flag: 'only', help: 'replace the results of these benchmarks alone, and keep the others' },
  page: { flag: 'page', help: 'page that holds the results' },
  directory: { flag: 'directory', help: 'where the durable files lie: the disk that is measured' },
  json: { flag: 'json', help: 'where the result goes (default DIRECTORY/NAME.json)' },
}

const SWITCHES = new Set(['long', 'strict', 'follower'])

/** Returns the help for the benchmark named by the first argument, or the general help. */
export function helpFor([name = '']: readonly string[]): Help {
  if (isBenchmark(name)) return { usage: usageOf(name), command: `npm run bench -- ${name} --help` }
  return { usage: usage(), command: 'npm run bench -- --help' }
}

/** @throws UsageError naming the argument and the value */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const { values, positionals } = parse(args)
  const [benchmark = 'targets', ...rest] = positionals
  if (!isBenchmark(benchmark)) {
    throw new UsageError(`unknown benchmark '${benchmark}': use ${Object.keys(BENCHMARKS).join(', ')}`)
  }
  if (rest.length > 0) throw new UsageError(`unexpected argument '${rest.join(' ')}'`)
  const defaults: Readonly<Record<string, unknown>> = BENCHMARKS[benchmark].defaults
  const options: Record<string, unknown> = {}
  const known = new Set(['json'])
  for (const [field, defaultValue] of Object.entries(defaults)) {
    const flag = FLAGS[field]
    if (flag === undefined) continue
    known.add(flag.flag)
    const given = values[flag.flag]
    options[field] = given === undefined ? defaultValue : valueLike(defaultValue, given, flag)
  }
  const unknownFlag = Object.keys(values).find((name) => !known.has(name))
  if (unknownFlag !== undefined) throw new UsageError(`${benchmark} has no option --${unknownFlag}`)
  options['json'] = values['json'] ?? `${String(options['directory'])}/${benchmark}.json`
  return { benchmark, options } as unknown as CommandLine
}

function isBenchmark(name: string): name is BenchmarkName {
  return Object.hasOwn(BENCHMARKS, name)
}

type Given = string | boolean

function parse(args: readonly string[]): { values: Readonly<Record<string, Given>>; positionals: readonly string[] } {
  const options = Object.fromEntries(
    Object.values(FLAGS).map(({ flag }) => [flag, { type: SWITCHES.has(flag) ? 'boolean' : 'string' } as const]),
  )
  const { values, positionals } = parseFlags({ args: [...args], allowPositionals: true, options })
  return { values: values as Record<string, Given>, positionals }
}

/** Parses a value as the same type as its default. */
function valueLike(defaultValue: unknown, given: Given, flag: Flag): unknown {
  if (typeof given === 'boolean') return given
  if (!Array.isArray(defaultValue)) return valueOf(flag, given)
  const items = given.split(',').filter((item) => item !== '')
  if (items.length === 0) throw new UsageError(`--${flag.flag} is empty`)
  return items.map((item) => valueOf(flag, item))
}

function valueOf({ flag, range, words }: Flag, text: string): number | string {
  if (words?.includes(text) === false) throw new UsageError(`--${flag} has '${text}': use ${words.join(', ')}`)
  return range === undefined ? text : parseNumberFlag(flag, text, range)
}

const STATUSES = 'exit: 0, 1 when something failed, 2 for a wrong command line'

function usage(): string {
  const lines = ['usage: npm run bench -- [NAME] [options]; each takes --json FILE, too', '']
  for (const [name, { question, defaults }] of Object.entries(BENCHMARKS)) {
    const own = Object.entries(defaults).filter(([field]) => !(field in COMMON))
    lines.push(`${name}: ${question}`, ...optionLines(own))
  }
  return [...lines, 'all that measure:', ...optionLines(Object.entries(COMMON)), STATUSES].join('\n')
}

function usageOf(name: BenchmarkName): string {
  const { question, defaults } = BENCHMARKS[name]
  const options = optionLines([...Object.entries(defaults), ['json', '']])
  return [`usage: npm run bench -- ${name} [options]`, question, ...options, STATUSES].join('\n')
}

function optionLines(defaults: readonly (readonly [field: string, assumed: unknown])[]): readonly string[] {
  return defaults.flatMap(([field, defaultValue]) => {
    const flag = FLAGS[field]
    if (flag === undefined) return []
    const hasNone = typeof defaultValue === 'boolean' || String(defaultValue) === ''
    return `  --${flag.flag.padEnd(12)}${flag.help}${hasNone ? '' : ` (default ${String(defaultValue)})`}`
  })
}
