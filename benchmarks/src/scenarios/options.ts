// Parses the command line of `npm run bench`. A benchmark accepts the options that it has defaults for, and each
// default also determines the option's type: a list, a number, a string or a boolean flag.
import { WRITE_PATHS } from '../cluster/accounts.js'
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
const WEB_ROWS = ['sessions', 'limits', 'broadcasts', 'keyv'] as const
const LAYERS = ['alone', 'map', 'node'] as const
const INSTRUMENTS = ['metrics', 'traces', 'recorder'] as const
const SNAPSHOT_MODES = ['concurrent', 'one-step', 'shapes'] as const
const SERVICE_ROWS = ['idle', 'busy', 'install'] as const
const CLUSTER_ROWS = [...WRITE_PATHS, 'restarts', 'failover'] as const
const STATE_ROWS = ['records', 'numbers', 'bytes', 'harness'] as const
const TUNINGS = ['failovers', 'batches', 'starts'] as const

/** Widens the type of an option's default list of words, so that the option also accepts any subset of those words. */
const someOf = <Word extends string>(words: readonly Word[]): readonly Word[] => words

/** What each benchmark measures, and its defaults. */
export const BENCHMARKS = {
  targets: {
    description: 'checks the performance targets (the default)',
    defaults: { ...COMMON, long: false, only: [] as readonly string[], strict: false },
  },
  propose: {
    description: 'throughput and latency of proposals',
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
    description: 'latency of a single proposer, compared with a durable write, a round trip and bare Node',
    defaults: { ...COMMON, ...CHECKOUTS, ...ROUNDS, stores: DURABLE_STORES, commandBytes: 256 },
  },
  'thread-pool': {
    description: "write latency while password hashes occupy libuv's thread pool",
    defaults: { ...COMMON, ...CHECKOUTS, rounds: 3, seconds: 2, warmUpSeconds: 10, hashes: 8 },
  },
  'large-commands': {
    description: 'event loop stalls and elections with commands of many MiB',
    defaults: { ...COMMON, ...CHECKOUTS, rounds: 5, seconds: 3, warmUpSeconds: 3, commandMebibytes: 15, proposers: 1 },
  },
  reads: {
    description: 'reads at each consistency level, on the leader and on a follower',
    defaults: { ...COMMON, ...ROUNDS, seconds: 1, store: BEST_STORE, readers: [1, 64] },
  },
  cost: {
    description: 'CPU, disk and network usage per proposal, cold and warm',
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
    description: 'memory per proposal in flight',
    defaults: { ...COMMON, rounds: 5, store: BEST_STORE, proposals: 20_000, sizes: [16, 256, 4_096] },
  },
  nodes: {
    description: 'throughput by cluster size',
    defaults: { ...COMMON, ...ROUNDS, store: BEST_STORE, nodes: [1, 3, 5, 7], proposers: 64, commandBytes: 256 },
  },
  learners: {
    description: 'cost of learners to three voters of helios-raft/cluster',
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
    description: 'cost of encryption and authentication between nodes',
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
    description: 'CPU time of the protocol core, without I/O',
    defaults: { ...COMMON, rounds: 5, seconds: 1, warmUpSeconds: 1, batches: [1, 16, 64, 256], commandBytes: 256 },
  },
  failover: {
    description: 'write outage after the leader fails',
    defaults: { ...COMMON, rounds: 11, store: BEST_STORE, faults: ['kill', 'stop', 'cut'] as readonly FaultName[] },
  },
  locks: {
    description: 'cost of a lock of helios-raft/cluster, and mutual exclusion while leaders are killed',
    defaults: { ...COMMON, waiters: [1, 100, 1_000], locks: 100, kills: 5 },
  },
  start: {
    description: 'startup time, from `node app.mjs` to the first completed call',
    defaults: { ...COMMON, rounds: 7, package: '' },
  },
  restart: {
    description: 'time to open and replay a long log',
    defaults: {
      ...COMMON,
      ...CHECKOUTS,
      rounds: 5,
      stores: DURABLE_STORES,
      entries: [10_000, 100_000, 1_000_000],
      commandBytes: 256,
    },
  },
  snapshot: {
    description: 'write latency during a snapshot',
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
    description: 'memory needed to write, send, restore and back up a large snapshot',
    defaults: { ...COMMON, stores: DURABLE_STORES, mebibytes: 1_024 },
  },
  'large-state': {
    description: 'a restart and a new follower, with a state on disk that is larger than memory',
    defaults: { ...COMMON, restarts: 7, variants: VARIANTS, stateMebibytes: [100, 5_120], writeRate: 2 },
  },
  soak: {
    description: 'CPU time per proposal and memory as the log grows',
    defaults: { ...COMMON, store: BEST_STORE, proposals: 10_000_000, proposers: 64, commandBytes: 256 },
  },
  'catch-up': {
    description: 'write latency while a restarted node receives a snapshot',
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
    description: 'queues compared with BullMQ on Redis and on PostgreSQL, cold and warm',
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
    description: 'lost jobs, repeated jobs and pauses after `kill -9`',
    defaults: { ...APPLICATIONS, queueKills: 10, killedSystems: someOf(KILLED_SYSTEMS), killRows: someOf(KILL_ROWS) },
  },
  web: {
    description: 'sessions, rate limits and Socket.IO compared with the usual packages on Redis, cold and warm',
    defaults: {
      ...APPLICATIONS,
      rounds: 3,
      webSystems: someOf(WEB_SYSTEMS),
      webRows: someOf(WEB_ROWS),
      requests: 50_000,
    },
  },
  comparison: {
    description: 'CPU time and pause of comparing plain states between members',
    defaults: { ...COMMON, rounds: 7, records: [1_000, 30_000, 1_000_000] },
  },
  'plain-cluster': {
    description: 'writes with and without sessions, restart and failover, with a small state from createStateMachine',
    defaults: {
      ...COMMON,
      ...CHECKOUTS,
      ...ROUNDS,
      rounds: 15,
      store: BEST_STORE,
      proposers: [64],
      clusterRows: someOf(CLUSTER_ROWS),
    },
  },
  'plain-state': {
    description: 'snapshot, restore, first start and testStateMachine, with a filled state from createStateMachine',
    defaults: { ...COMMON, ...CHECKOUTS, rounds: 7, records: [100_000], stateRows: someOf(STATE_ROWS) },
  },
  'plain-pauses': {
    description: 'pauses and memory of createStateMachine by size and shape, with and without concurrentSnapshots',
    defaults: {
      ...COMMON,
      ...CHECKOUTS,
      rounds: 5,
      records: [10_000, 100_000, 1_000_000],
      snapshotModes: someOf(SNAPSHOT_MODES),
    },
  },
  'plain-service': {
    description: 'writes on three processes with concurrentSnapshots, through snapshots and a new member',
    defaults: {
      ...COMMON,
      rounds: 3,
      seconds: 30,
      keys: 1_000_000,
      writesPerSecond: 4_500,
      serviceRows: someOf(SERVICE_ROWS),
    },
  },
  transactions: {
    description: 'the rate of a transaction, compared with the same command through apply',
    defaults: { ...COMMON, ...WARM, rounds: 9, seconds: 0.8, store: BEST_STORE },
  },
  'transaction-loops': {
    description: 'loops over many records in a transaction, compared with plain data',
    defaults: { ...COMMON, rounds: 9 },
  },
  'transactions-memory': {
    description: 'memory and pauses of transactions, with many records and a full table of idempotency keys',
    defaults: { ...COMMON, seconds: 10, store: BEST_STORE, keys: 1_000_000 },
  },
  'map-reads': {
    description: 'read time and memory of a replicated map, compared with a plain Map',
    defaults: { ...COMMON, rounds: 15, keys: 100_000 },
  },
  'map-writes': {
    description: 'cost of a write through a map and through a bare node, and replication lag',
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
  'request-contexts': {
    description: 'reads and writes per second, with and without an AsyncLocalStorage',
    defaults: { ...COMMON, ...CHECKOUTS, rounds: 9, seconds: 0.5, proposers: [1, 64] },
  },
  instrumentation: {
    description: 'overhead of metrics, traces and the flight recorder',
    defaults: { ...COMMON, rounds: 7, instruments: someOf(INSTRUMENTS), proposals: 4_096 },
  },
  tuning: {
    description: 'effects of timeouts, batching and snapshots',
    defaults: { ...COMMON, tunings: someOf(TUNINGS), seconds: 2, entries: [10_000, 100_000, 1_000_000] },
  },
  render: {
    description: 'writes the results into the documentation, with charts',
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
  rounds: { flag: 'rounds', help: 'number of rounds, each of which measures every variant', range: count(3, 1_000) },
  seconds: { flag: 'seconds', help: 'duration of one measurement, s', range: SECONDS },
  warmUpSeconds: {
    flag: 'warm-up',
    help: 'duration of the warm-up load, s',
    range: { ...SECONDS, least: 0 },
  },
  idleSeconds: { flag: 'idle', help: 'longest wait for an idle machine, s', range: { ...SECONDS, least: 0 } },
  placements: { flag: 'placements', help: 'a process per node, or all nodes in the memory of one', words: PLACEMENTS },
  stores: { flag: 'stores', help: 'log store', ...STORE_WORDS },
  store: { flag: 'store', help: 'log store', ...STORE_WORDS },
  protections: { flag: 'protections', help: 'transport security', words: PROTECTIONS },
  faults: { flag: 'faults', help: 'faults to inject into the leader', words: ['kill', 'stop', 'cut'] },
  proposers: { flag: 'proposers', help: 'calls in flight', range: CALLERS },
  readers: { flag: 'readers', help: 'calls in flight', range: CALLERS },
  batches: { flag: 'batches', help: 'proposals per batch', range: CALLERS },
  commandBytes: { flag: 'bytes', help: 'size of a command, and of a value, bytes', range: BYTES },
  sizes: { flag: 'bytes', help: 'sizes of a command, bytes', range: BYTES },
  commandMebibytes: { flag: 'mib', help: 'size of a command, MiB', range: count(1, 15) },
  hashes: { flag: 'hashes', help: 'calls of scrypt in flight in a process', range: count(1, 1_000) },
  waiters: { flag: 'waiters', help: 'concurrent calls that wait for one lock', range: CALLERS },
  locks: { flag: 'locks', help: 'locks that all processes contend for', range: count(1, 10_000) },
  kills: { flag: 'kills', help: 'number of leader kills', range: count(0, 1_000) },
  nodes: { flag: 'nodes', help: 'cluster sizes', range: count(1, 15) },
  learners: { flag: 'learners', help: 'numbers of learners; ratios are to the first', range: count(0, 61) },
  entries: { flag: 'entries', help: 'lengths of the log', range: count(1, 1e8) },
  proposals: { flag: 'proposals', help: 'number of proposals', range: count(1, 1e9) },
  writes: { flag: 'writes', help: 'writes that the node misses', range: count(1, 1e9) },
  keys: { flag: 'keys', help: 'keys that make up the state', range: count(1, 1e8) },
  records: { flag: 'records', help: 'numbers of records in the state', range: count(1, 1e7) },
  mebibytes: { flag: 'mib', help: 'size of the snapshot, MiB', range: count(1, 1e6) },
  stateMebibytes: { flag: 'mib', help: 'sizes of the state, MiB; ratios are to the smallest', range: count(1, 1e8) },
  restarts: { flag: 'restarts', help: 'kills at each size', range: count(1, 1_000) },
  variants: { flag: 'variants', help: 'whether the state machine has a `disk`', words: VARIANTS },
  writeRate: {
    flag: 'rate',
    help: 'writes while a follower joins, MiB/s',
    range: { least: 0.1, most: 1_000, isWhole: false },
  },
  writesPerSecond: { flag: 'rate', help: 'writes per second, over all members', range: count(1, 1e6) },
  snapshotModes: {
    flag: 'rows',
    help: 'with the option, without it, or in four shapes beside queries',
    words: SNAPSHOT_MODES,
  },
  clusterRows: { flag: 'rows', help: 'rows to measure', words: CLUSTER_ROWS },
  stateRows: { flag: 'rows', help: 'rows to measure', words: STATE_ROWS },
  serviceRows: { flag: 'rows', help: 'beside an idle or a busy application, or only an install', words: SERVICE_ROWS },
  queueSystems: { flag: 'systems', help: 'job backends', words: QUEUE_SYSTEMS },
  queueRows: { flag: 'rows', help: 'rows to report', words: QUEUE_ROWS },
  loneCalls: { flag: 'lone', help: 'calls of a single caller that warm up each system', range: count(1, 1e6) },
  jobs: { flag: 'jobs', help: 'jobs of 64 callers in the warm-up, and again when warm', range: count(1, 1e6) },
  queueKills: { flag: 'kills', help: 'kills of each system', range: count(1, 1_000) },
  killedSystems: { flag: 'systems', help: 'job backends', words: KILLED_SYSTEMS },
  killRows: { flag: 'rows', help: 'processes to kill', words: KILL_ROWS },
  webSystems: { flag: 'systems', help: 'backends for sessions and rate limits', words: WEB_SYSTEMS },
  webRows: { flag: 'rows', help: 'rows to measure', words: WEB_ROWS },
  requests: { flag: 'requests', help: 'requests that warm up each system', range: count(1, 1e7) },
  layers: { flag: 'rows', help: 'one process with a map, three of them, or three bare nodes', words: LAYERS },
  isolatedWrites: { flag: 'isolated', help: 'writes to an idle cluster, whose lag is measured', range: count(1, 1e5) },
  onFollower: { flag: 'follower', help: "the callers are in a follower's process instead of the leader's" },
  instruments: { flag: 'rows', help: 'rows to measure', words: INSTRUMENTS },
  tunings: { flag: 'rows', help: 'rows to measure', words: TUNINGS },
  checkouts: { flag: 'checkouts', help: 'other built checkouts to pack and measure in the same rounds' },
  packages: { flag: 'packages', help: 'where BullMQ and the clients are installed (default DIRECTORY/packages)' },
  long: { flag: 'long', help: 'include the slow benchmarks' },
  strict: { flag: 'strict', help: 'exit with code 1 if a required target is missed' },
  only: { flag: 'only', help: 'run only these benchmarks, comma-separated' },
  profile: {
    flag: 'profile',
    help: 'file for the CPU profile of the leader (default DIRECTORY/profiles/cost.cpuprofile)',
  },
  package: { flag: 'package', help: 'folder of an extracted package to start (default: this checkout, packed)' },
  sections: { flag: 'only', help: 'replace only the results of these benchmarks, and keep the others' },
  page: { flag: 'page', help: 'page that holds the results' },
  directory: { flag: 'directory', help: 'data directory, on the disk to measure' },
  json: { flag: 'json', help: 'output file (default DIRECTORY/NAME.json)' },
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

const STATUSES = 'exit code: 0 on success, 1 on failure, 2 for an invalid command line'

function usage(): string {
  const lines = ['usage: npm run bench -- [NAME] [options]; each takes --json FILE, too', '']
  for (const [name, { description, defaults }] of Object.entries(BENCHMARKS)) {
    const own = Object.entries(defaults).filter(([field]) => !(field in COMMON))
    lines.push(`${name}: ${description}`, ...optionLines(own))
  }
  return [...lines, 'common options:', ...optionLines(Object.entries(COMMON)), STATUSES].join('\n')
}

function usageOf(name: BenchmarkName): string {
  const { description, defaults } = BENCHMARKS[name]
  const options = optionLines([...Object.entries(defaults), ['json', '']])
  return [`usage: npm run bench -- ${name} [options]`, description, ...options, STATUSES].join('\n')
}

function optionLines(defaults: readonly (readonly [field: string, assumed: unknown])[]): readonly string[] {
  return defaults.flatMap(([field, defaultValue]) => {
    const flag = FLAGS[field]
    if (flag === undefined) return []
    const hasNone = typeof defaultValue === 'boolean' || String(defaultValue) === ''
    return `  --${flag.flag.padEnd(12)}${flag.help}${hasNone ? '' : ` (default ${String(defaultValue)})`}`
  })
}
