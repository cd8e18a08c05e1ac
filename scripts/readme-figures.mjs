// Generates the figures in the README and on the results page, from the results that `npm run bench:results` has
// published. Don't edit them by hand: run `node scripts/readme-figures.mjs`. A row that wasn't measured is left out.
// With `--check`, it writes nothing and exits with 1 on any difference.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writeOrCheck } from './docs/write-or-check.mjs'

const RESULTS = 'benchmarks/measurements.jsonl'
const FURTHER_RUNS = 'benchmarks/further-runs.json'
const BLOCK = /(<!-- figures: node scripts\/readme-figures\.mjs -->\n)[^]*?(<!-- end of figures -->)/

/** The fastest other Raft libraries that write durably. Here and below, the keys are the systems' names in the results. */
const PEERS = { dragonboat: 'dragonboat', 'hashicorp-wal': 'hashicorp/raft' }
const DEFAULT_CODEC = { 'helios-wal-msgpack': '`walStorage`', 'helios-level-msgpack': '`levelStorage`' }
const WRITERS = {
  ...DEFAULT_CODEC,
  'helios-wal-old-space': '`walStorage`, with `node --initial-old-space-size=128`',
  'helios-wal': '`walStorage`, `bytesCodec`',
  'helios-level': '`levelStorage`, `bytesCodec`',
  dragonboat: 'dragonboat, Tan',
  'hashicorp-wal': 'hashicorp/raft, raft-wal',
  'hashicorp-boltdb': 'hashicorp/raft, BoltDB',
}
const SLOW_SYNC_WRITERS = {
  'helios-wal-slow-sync': '`walStorage`',
  'helios-level-slow-sync': '`levelStorage`',
  'dragonboat-slow-sync': WRITERS.dragonboat,
  'hashicorp-wal-slow-sync': WRITERS['hashicorp-wal'],
}

/** Each row: the label of the load, that of the other system, and the key in the results (our system, theirs, load). */
const COMPARISONS = [
  ['Writes, `memoryStorage`, `bytesCodec`', 'hashicorp/raft in memory', 'helios-memory hashicorp-memory propose-at-64'],
  ['Atlas KV `GET`, `walStorage`', 'etcd', 'atlas etcd get-at-64'],
  ['Atlas KV `SET`, `walStorage`', 'etcd', 'atlas etcd set-at-64'],
  ['Atlas KV `SET`, `walStorage`', 'Redis, which waits for no replica', 'atlas redis set-at-64'],
  ['Atlas KV `SET` in pipelines of 16, `walStorage`', 'Redis, likewise', 'atlas redis set-at-64x16'],
]

/** Each row: label, benchmark, the cells that follow the store in the source row, source column, and unit. */
const TIMES = [
  ['A write of a single caller, median', 'latency', [], 'lowest..highest p50 µs', 'ms'],
  ['A write of a single caller, p99', 'latency', [], 'lowest..highest p99 µs', 'ms'],
  ['A write among 64 callers, median', 'cost', [64], 'lowest..highest p50 µs', 'ms'],
  ["Failover after the leader's process is killed", 'failover', ['SIGKILL of the leader'], 'median', 'ms'],
  [
    'Failover after its machine is lost, simulated with `SIGSTOP`',
    'failover',
    ['SIGSTOP of the leader'],
    'median',
    'ms',
  ],
  ['Starting a node with a log of a million entries, until it listens', 'restart', [1_000_000], 'open s', 's'],
  ['The same, until it has replayed the log', 'restart', [1_000_000], 'open and replay s', 's'],
]

const RATES = 'lowest..highest operations/s'
const PAGES = { 'README.md': headlines, 'docs/reference/benchmark-results.md': summary }

/** Returns the page with the latest measured figures. */
export function withFigures(root, page) {
  const lines = readFileSync(join(root, RESULTS), 'utf8').trimEnd().split('\n')
  const reports = lines.map((line) => JSON.parse(line))
  const furtherRuns = JSON.parse(readFileSync(join(root, FURTHER_RUNS), 'utf8'))
  const figures = PAGES[page](Object.fromEntries(reports.map((report) => [report.benchmark, report])), furtherRuns)
  return readFileSync(join(root, page), 'utf8').replace(BLOCK, (_, head, tail) => `${head}\n${figures}\n\n${tail}`)
}

/** Compares both stores with the fastest peer, for 64 callers and for one, and adds the other loads that we lose. */
function headlines({ peers }, furtherRuns) {
  const [, cores, processor] = /^(\d+) × ([^,]+)/.exec(peers.conditions.machine.replace(/\((?:R|TM)\)| Processor/g, ''))
  const furtherRatios = furtherRuns.publishedCommit === peers.conditions.commit ? furtherRuns.ratios : {}
  const overRuns = ({ key, ratio }) => {
    const runs = [ratio, ...(furtherRatios[key] ?? [])]
    const range = rangeOf([Math.min(...runs), Math.max(...runs)])
    return { range, count: runs.length === 1 ? '' : ` over ${runs.length} runs` }
  }
  const ratios = (load) => {
    const [first, ...others] = againstFastest(peers, load).map((each) => ({ ...each, ...overRuns(each) }))
    const rest = others.map(({ store, range, count }) => `, and ${store} ${range}${count === first.count ? '' : count}`)
    return `${first.store} reaches ${first.range} times ${first.peer}'s throughput${first.count}${rest.join('')}`
  }
  const losses = writeLoads(peers)
    .filter((load) => load !== 'propose-at-1' && load !== 'propose-at-64')
    .flatMap((load) => againstFastest(peers, load))
    .filter(({ ratio }) => ratio < 1)
    .toSorted((one, other) => one.lowest - other.lowest)
  return [
    `Measured with three processes and the default codec on ${cores} cores (${processor}); slower cores narrow any lead.`,
    `With 64 callers, ${ratios('propose-at-64')}.`,
    `With one caller, ${ratios('propose-at-1')}.`,
    ...losses.map((loss, at) => describeLoss(loss, { isWorst: at === 0 })),
  ].join('\n')
}

function describeLoss({ load, store, peer, ratio, lowest }, { isWorst }) {
  const { callers, size } = partsOf(load)
  const commands = load.endsWith('KiB') ? ` and ${size} commands` : ''
  const worstRound = isWorst ? `, and ${rounded(lowest)} at worst` : ''
  return `With ${callers} callers${commands}, ${store} reaches ${rounded(ratio)} times ${peer}'s${worstRound}.`
}

/** Returns the ratio of each store, with the default codec, to the peer that is fastest under the load. */
function againstFastest(peers, load) {
  const rate = (system) => rowIn(peers, [system, load], RATES)['operations/s']
  const [peer] = measuredWith(peers, load, PEERS).toSorted((one, other) => rate(other) - rate(one))
  return measuredWith(peers, load, DEFAULT_CODEC).map((system) => {
    // A ratio within the rounds is better than one of medians, because the machine's speed drifts.
    const key = [system, peer, load]
    const row = findRow(peers, key, 'throughput')
    const ratio = row?.throughput ?? rate(system) / rate(peer)
    const lowest = row?.lowest ?? ratio
    return { key: key.join(' '), load, store: DEFAULT_CODEC[system], peer: PEERS[peer], ratio, lowest }
  })
}

function summary(reports) {
  const { peers, cost } = reports
  const comparisons = COMPARISONS.map(([label, other, key]) => {
    const [ours, theirs, load] = key.split(' ')
    const rates = [ours, theirs].map((system) => ratesOf(peers, [system, load]))
    return [label, other, ...rates, ratiosOf(peers, [ours, theirs, load])]
  })
  const coldRate = (seconds) => rounded(rowIn(cost, ['wal', seconds], 'proposals/s')['proposals/s'])
  const timed = TIMES.map(([, benchmark]) => reports[benchmark])
  const times = TIMES.flatMap((time) => timeRows(reports, time))
  return [
    '## Which is faster',
    `Measured by \`npm run bench:peers\` on ${conditionsOf([peers])}.`,
    'Rows that begin with a store are helios-raft, with the default codec unless they name another. Ranges span the rounds, and latencies are medians over them.\n' +
      "A ratio divides helios-raft's rate by the other system's in the same round; bold means that helios-raft usually loses.",
    writesTable(peers, WRITERS, Object.keys(PEERS)),
    ...slowSyncs(peers),
    'These comparisons have 64 callers, and count operations per second:',
    table(['load', 'other system', 'helios-raft', 'other', 'ratio'], comparisons),
    '## How long things take',
    `Measured by \`npm run bench -- NAME\` with \`bytesCodec\`, on ${conditionsOf(timed)}.`,
    table(['operation', 'store', 'time', 'benchmark'], times),
    `A new cluster is slower while V8 compiles its code. In the benchmark \`cost\`, 64 callers with \`walStorage\` reach ${coldRate('0 to 5')} writes a second ` +
      `in the first 5 seconds, and ${coldRate('20 to 25')} after 20.`,
  ].join('\n\n')
}

function conditionsOf(reports) {
  const describe = ({ machine, node, commit, date }) => `${machine}; Node ${node}; commit ${commit}; ${date}`
  return [...new Set(reports.map(({ conditions }) => describe(conditions)))].join(', and on ')
}

function slowSyncs(peers) {
  if (measuredWith(peers, 'propose-at-1', SLOW_SYNC_WRITERS).length === 0) return []
  const divisors = Object.keys(PEERS).map((peer) => `${peer}-slow-sync`)
  return [
    '**With a simulated slower disk**, each sync takes 1 ms longer, as on a network volume. The leader of hashicorp/raft syncs and then replicates, while helios-raft does both at the same time.',
    writesTable(peers, SLOW_SYNC_WRITERS, divisors),
  ]
}

/** Lists under each load those of `systems` that were measured with it, and their ratios to `divisors`. */
function writesTable(peers, systems, divisors) {
  const rows = writeLoads(peers).flatMap((load) =>
    measuredWith(peers, load, systems).map((system, at) => {
      const row = rowIn(peers, [system, load], RATES)
      const latencies = [row['p50 µs'], row['p99 µs'], row['p99.9 µs']]
      const ms = latencies.map((us) => (typeof us === 'number' ? rounded(us / 1000) : (us ?? '–')))
      const ratios = divisors.map((peer) => ratiosOf(peers, [system, peer, load]))
      const { callers, size } = partsOf(load)
      return [at === 0 ? `${callers} × ${size}` : '', systems[system], ratesOf(peers, [system, load]), ...ratios, ...ms]
    }),
  )
  return table(
    [
      'callers × command',
      'system',
      'writes/s',
      '÷ dragonboat',
      '÷ hashicorp/raft, raft-wal',
      'p50, ms',
      'p99',
      'p99.9',
    ],
    rows,
  )
}

function writeLoads(peers) {
  const loads = rowsIn(peers, RATES).map(({ load = '' }) => load)
  return [...new Set(loads)].filter((load) => load.startsWith('propose-'))
}

/** Returns the keys of `systems` that were measured with the load. */
function measuredWith(peers, load, systems) {
  return Object.keys(systems).filter((system) => findRow(peers, [system, load], RATES) !== undefined)
}

function ratesOf(peers, key) {
  return rangeOf(rowIn(peers, key, RATES)[RATES].split('..').map(Number))
}

function ratiosOf(peers, key) {
  const row = findRow(peers, key, 'throughput')
  if (row === undefined) return ''
  const range = rangeOf([row.lowest, row.highest])
  return row.throughput < 1 ? `**${range}**` : range
}

function partsOf(load) {
  const [, callers, kib] = /^propose-at-(\d+)(?:-(\d+)KiB)?$/.exec(load)
  return { callers: Number(callers).toLocaleString('en-US'), size: kib === undefined ? '256 B' : `${kib} KiB` }
}

/** Returns a row for each store that was measured. */
function timeRows(reports, [label, benchmark, key, column, unit]) {
  if (rowsIn(reports[benchmark], column).length === 0) throw missing(reports[benchmark], column)
  return ['wal', 'level'].flatMap((store) => {
    const row = findRow(reports[benchmark], [store, ...key], column)
    if (row === undefined) return []
    const extremes = column.endsWith('µs')
      ? row[column].split('..').map((us) => Number(us) / 1000)
      : [row.shortest, row.longest]
    return [[label, `\`${store}Storage\``, `${rangeOf(extremes)} ${unit}`, `\`${benchmark}\``]]
  })
}

function table(head, rows) {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

/** Returns the rows of all the report's tables that have the column. A row maps each column to its cell. */
function rowsIn({ tables }, column) {
  return tables
    .filter(({ columns }) => columns.includes(column))
    .flatMap(({ columns, rows }) =>
      rows.map((cells) => ({ ...Object.fromEntries(columns.map((name, at) => [name, cells[at]])), cells })),
    )
}

/** Returns the first row that has the column and begins with the cells of `key`. */
function findRow(report, key, column) {
  return rowsIn(report, column).find(({ cells }) => key.every((cell, at) => cells[at] === cell))
}

function rowIn(report, key, column) {
  const row = findRow(report, key, column)
  if (row === undefined) throw missing(report, `${column} for ${key.join(', ')}`)
  return row
}

function missing({ benchmark }, figure) {
  return new Error(`${RESULTS} has no ${figure} under ${benchmark}: measure it, or correct scripts/readme-figures.mjs`)
}

function rangeOf(values) {
  return [...new Set(values.map(rounded))].join('–')
}

/** Rounds to two significant digits, because the third varies between runs. */
function rounded(value) {
  return Number(value.toPrecision(2)).toLocaleString('en-US')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = fileURLToPath(new URL('..', import.meta.url))
  const files = new Map(Object.keys(PAGES).map((page) => [page, withFigures(root, page)]))
  writeOrCheck(files, { root, command: 'node scripts/readme-figures.mjs' })
}
