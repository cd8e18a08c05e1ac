// Generates the figures in the README and the manual, and the further summaries in benchmarks/measurements.md, from the
// results that `npm run bench:results` has published. A row that wasn't measured is left out.
// Don't edit the figures by hand: run `node scripts/readme-figures.mjs`.
// With `--check`, it writes nothing and exits with 1 on any difference.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writeOrCheck } from './docs/write-or-check.mjs'

const RESULTS = 'benchmarks/measurements.jsonl'
const BLOCK = /(<!-- figures: node scripts\/readme-figures\.mjs -->\n)[^]*?(<!-- end of figures -->)/

/** The fastest other Raft libraries that write durably. Here and below, the keys are the systems' names in the results. */
const PEERS = { dragonboat: 'dragonboat', 'hashicorp-wal': 'hashicorp/raft' }
const DEFAULT_CODEC = {
  'helios-wal-msgpack': '`walStorage`',
  'helios-level-msgpack': '`levelStorage`',
  'helios-wal-heap': '`walStorage` beside 250 MiB of live heap',
}
const OTHER_WRITERS = {
  'helios-wal': '`walStorage`, `bytesCodec`',
  dragonboat: 'dragonboat, Tan',
  'hashicorp-wal': 'hashicorp/raft, raft-wal',
}
const SLOW_SYNC_WRITERS = {
  'helios-wal-slow-sync': '`walStorage`',
  'hashicorp-wal-slow-sync': OTHER_WRITERS['hashicorp-wal'],
}

/** Each row: the label of the load, that of the other system, and the key in the results (our system, theirs, load). */
const COMPARISONS = [
  ['`GET`', 'etcd', 'atlas etcd get-at-64'],
  ['`SET`', 'etcd', 'atlas etcd set-at-64'],
  ['`SET`', 'Redis', 'atlas redis set-at-64'],
  ['`SET` in pipelines of 16', 'Redis', 'atlas redis set-at-64x16'],
]

const KILLED = 'SIGKILL of the leader'
const SILENT = 'SIGSTOP of the leader'

/** Each row: label, benchmark, the cell that follows the store in the source row, source column, and unit. */
const TIMES = [
  ["Failover after the leader's process is killed", 'failover', KILLED, 'median', 'ms'],
  ['Failover after its machine is lost, simulated with `SIGSTOP`', 'failover', SILENT, 'median', 'ms'],
  ['Starting a node with a log of a million entries, until it listens', 'restart', 1_000_000, 'open s', 's'],
  ['The same, until it has replayed the log', 'restart', 1_000_000, 'open and replay s', 's'],
]

/** The columns of the manual's table of pauses, and their rows in `plain-pauses`. */
const PAUSES = {
  'longest pause of a snapshot, ms': 'longest block of a snapshot, CPU ms',
  'of a restore, ms': 'longest block of a restore, CPU ms',
  'memory, MiB': 'peak RSS before a snapshot, MiB',
  'its peak in a snapshot': 'peak RSS of a snapshot, MiB',
  'in a restore': 'peak RSS of a restore, MiB',
}

const RATES = 'lowest..highest operations/s'
const USUAL_LOAD = 'propose-at-64'
/** The README claims a lead only if this many runs all show it. */
const RUNS_FOR_A_LEAD = 3
const PAGES = {
  'README.md': headlines,
  'docs/reference/benchmark-results.md': summary,
  'docs/reference/state-machine.md': pauses,
  'benchmarks/measurements.md': furtherSummaries,
}

/** Returns the page with the latest measured figures. */
export function withFigures(root, page) {
  const lines = readFileSync(join(root, RESULTS), 'utf8').trimEnd().split('\n')
  const reports = lines.map((line) => JSON.parse(line))
  const figures = PAGES[page](Object.fromEntries(reports.map((report) => [report.benchmark, report])))
  return readFileSync(join(root, page), 'utf8').replace(BLOCK, (_, head, tail) => `${head}\n${figures}\n\n${tail}`)
}

/** Compares both stores with dragonboat, and adds the load at which we lose most and the failover time. */
function headlines({ peers, failover }) {
  const [, cores, processor] = /^(\d+) × ([^,]+)/.exec(peers.conditions.machine.replace(/\((?:R|TM)\)| Processor/g, ''))
  const rows = measuredWith(peers, USUAL_LOAD, DEFAULT_CODEC).map((system) => [
    DEFAULT_CODEC[system],
    ratesOf(peers, [system, USUAL_LOAD]),
    latenciesOf(peers, [system, USUAL_LOAD], 'p50 µs'),
    describeLead(peers, [system, 'dragonboat', USUAL_LOAD]),
  ])
  const runCount = rowsOfRuns(peers, ['dragonboat', USUAL_LOAD], RATES).length
  const outage = (fault) => timesOf(failover, ['wal', fault], 'median')
  return [
    `Three processes share ${cores} cores (${processor}), and 64 callers write 256 B each. Ranges span ${describeSpan(runCount)}.`,
    table(['store', 'writes/s', 'median latency, ms', "÷ dragonboat's rate"], rows),
    [
      ...describeWorstLoss(peers),
      `Failover takes ${outage(KILLED)} ms after the leader is killed, and ${outage(SILENT)} ms if its machine goes silent.`,
    ].join('\n'),
  ].join('\n\n')
}

function describeSpan(runCount) {
  return runCount > 1 ? `the medians of ${runCount} runs` : 'the rounds of one run'
}

function describeLead(peers, key) {
  const ratios = medianRatiosOf(peers, key).map(significant)
  const range = ratiosOf(peers, key)
  if (ratios.every((ratio) => ratio < 1)) return `${range}, slower`
  const isAhead = ratios.length >= RUNS_FOR_A_LEAD && ratios.every((ratio) => ratio > 1)
  return `${range}, ${isAhead ? 'faster' : 'no clear lead'}`
}

/** Returns a sentence on the lowest ratio to any peer with the default codec, or none if all ratios are at least 1. */
function describeWorstLoss(peers) {
  const meanOf = (ratios) => ratios.reduce((sum, ratio) => sum + ratio) / ratios.length
  const [worst] = rowsIn(peers, 'throughput')
    .map(({ cells }) => cells.slice(0, 3))
    .filter(([system, peer]) => system in DEFAULT_CODEC && peer in PEERS)
    .map((key) => ({ key, ratio: meanOf(medianRatiosOf(peers, key)) }))
    .toSorted((one, other) => one.ratio - other.ratio)
  if (worst === undefined || worst.ratio >= 1) return []
  const [system, peer, load] = worst.key
  const { callers, size } = partsOf(load)
  return [
    `helios-raft loses most with ${callers} ${callers === '1' ? 'caller' : 'callers'} and commands of ${size}: ` +
      `${DEFAULT_CODEC[system]} reaches ${ratiosOf(peers, worst.key)} times ${PEERS[peer]}'s rate.`,
  ]
}

function summary(reports) {
  const { peers, failover, restart } = reports
  const comparisons = COMPARISONS.flatMap(([label, other, text]) => {
    const key = text.split(' ')
    const [ours, theirs, load] = key
    if (findRow(peers, key, 'throughput') === undefined) return []
    return [[label, other, ratesOf(peers, [ours, load]), ratesOf(peers, [theirs, load]), ratioCell(peers, key)]]
  })
  const times = TIMES.flatMap((time) => timeRows(reports, time))
  return [
    '## Which is faster',
    "A ratio divides helios-raft's rate by the other system's in the same round. Bold means that helios-raft usually loses.\n" +
      describeRanges(peers, 'With at least 64 callers, the rates, latencies and ratios to dragonboat'),
    writesTable(peers, DEFAULT_CODEC),
    'These are the operations per second of [Atlas KV](../../examples/atlas-kv/README.md), on `walStorage` with 64 callers, in one run. Redis waits for no replica.',
    table(['load', 'other system', 'Atlas KV', 'other', 'ratio'], comparisons),
    `Measured by \`npm run bench:peers\` on ${conditionsOf([peers])}.`,
    '## How long things take',
    table(['operation', 'store', 'time'], times),
    `Measured by \`npm run bench -- failover\` and \`restart\`, with \`bytesCodec\`, on ${conditionsOf([failover, restart])}.\n` +
      describeRanges(failover, 'Those of failover'),
  ].join('\n\n')
}

/** Summarizes the runs that the manual's page leaves out. Their conditions are in the sections of the same page. */
function furtherSummaries({ peers, cost }) {
  const coldRate = (seconds) => rounded(rowIn(cost, ['wal', seconds], 'proposals/s')['proposals/s'])
  return [
    '## Further summaries',
    "These rows come from the same runs of [`peers`](#peers) as [the manual's table](../docs/reference/benchmark-results.md#which-is-faster).\n" +
      describeRanges(peers, "With at least 64 callers, those in dragonboat's rows"),
    writesTable(peers, OTHER_WRITERS),
    ...slowSyncs(peers),
    `A new cluster is slower while V8 compiles its code. In [\`cost\`](#cost), 64 callers with \`walStorage\` reach ${coldRate('0 to 5')} writes a second ` +
      `in the first 5 seconds, and ${coldRate('20 to 25')} after 20.`,
  ].join('\n\n')
}

/** @param repeated - names the ranges that the further runs measure too */
function describeRanges({ furtherRuns = [] }, repeated) {
  const exception = furtherRuns.length === 0 ? '' : ` ${repeated} span ${describeSpan(furtherRuns.length + 1)} instead.`
  return `Ranges span ${describeSpan(1)}.${exception}`
}

function pauses({ 'plain-pauses': report }) {
  const rows = report.tables.flatMap((each) => {
    const [, records] = /^(\d+) records$/.exec(each.title) ?? []
    const figure = (label, mode) => rounded(rowIn({ ...report, tables: [each] }, [label], mode)[mode])
    return Object.entries({ 'one-step': 'off', concurrent: 'on' })
      .filter(([mode]) => records !== undefined && each.columns.includes(mode))
      .map(([mode, option]) => [
        rounded(Number(records)),
        option,
        ...Object.values(PAUSES).map((row) => figure(row, mode)),
      ])
  })
  return [
    table(['records', 'option', ...Object.keys(PAUSES)], rows),
    `Measured in a clone with \`npm run bench -- plain-pauses\` on ${conditionsOf([report])}.`,
  ].join('\n\n')
}

function conditionsOf(reports) {
  const describe = ({ machine, node, commit, date }) => `${machine}; Node ${node}; commit ${commit}; ${date}`
  return [...new Set(reports.map(({ conditions }) => describe(conditions)))].join(', and on ')
}

function slowSyncs(peers) {
  if (measuredWith(peers, 'propose-at-1', SLOW_SYNC_WRITERS).length === 0) return []
  return [
    '**With a simulated slower disk**, each sync takes 1 ms longer, as on a network volume. The leader of hashicorp/raft syncs and then replicates, while helios-raft does both at the same time.',
    writesTable(peers, SLOW_SYNC_WRITERS, { 'hashicorp-wal-slow-sync': PEERS['hashicorp-wal'] }),
  ]
}

/** Lists under each load those of `systems` that were measured with it, and their ratios to `divisors`. */
function writesTable(peers, systems, divisors = PEERS) {
  const rows = writeLoads(peers).flatMap((load) =>
    measuredWith(peers, load, systems).map((system, at) => {
      const ms = ['p50 µs', 'p99 µs', 'p99.9 µs'].map((column) => latenciesOf(peers, [system, load], column))
      const ratios = Object.keys(divisors).map((peer) => ratioCell(peers, [system, peer, load]))
      const { callers, size } = partsOf(load)
      return [at === 0 ? `${callers} × ${size}` : '', systems[system], ratesOf(peers, [system, load]), ...ratios, ...ms]
    }),
  )
  const ratioColumns = Object.values(divisors).map((peer) => `÷ ${peer}`)
  return table(['callers × command', 'system', 'writes/s', ...ratioColumns, 'p50, ms', 'p99', 'p99.9'], rows)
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
  return spreadOf(rowsOfRuns(peers, key, RATES), 'operations/s', (row) => row[RATES].split('..').map(Number))
}

/** Returns the range of a percentile over the runs, in ms. */
function latenciesOf(peers, key, column) {
  const cells = rowsOfRuns(peers, key, RATES).map((row) => row[column])
  const unmeasured = cells.find((cell) => typeof cell !== 'number')
  return unmeasured === undefined ? rangeOf(cells.map((us) => us / 1000)) : (unmeasured ?? '–')
}

function medianRatiosOf(peers, key) {
  return rowsOfRuns(peers, key, 'throughput').map(({ throughput }) => throughput)
}

function ratiosOf(peers, key) {
  return spreadOf(rowsOfRuns(peers, key, 'throughput'), 'throughput', (row) => [row.lowest, row.highest])
}

function ratioCell(peers, key) {
  if (findRow(peers, key, 'throughput') === undefined) return ''
  const ratios = medianRatiosOf(peers, key)
  const usuallyLoses = ratios.filter((ratio) => ratio < 1).length > ratios.length / 2
  return usuallyLoses ? `**${ratiosOf(peers, key)}**` : ratiosOf(peers, key)
}

function timesOf(report, key, column) {
  return spreadOf(rowsOfRuns(report, key, column), column, (row) => [row.shortest, row.longest])
}

/** Returns the range of the medians in `column` over several runs, or that of the rounds of a single run. */
function spreadOf(rows, column, extremesOf) {
  return rangeOf(rows.length > 1 ? rows.map((row) => row[column]) : extremesOf(rows[0]))
}

function partsOf(load) {
  const [, callers, kib] = /^propose-at-(\d+)(?:-(\d+)KiB)?$/.exec(load)
  return { callers: Number(callers).toLocaleString('en-US'), size: kib === undefined ? '256 B' : `${kib} KiB` }
}

/** Returns a row for each store that was measured. */
function timeRows(reports, [label, benchmark, cell, column, unit]) {
  const report = reports[benchmark]
  if (rowsIn(report, column).length === 0) throw missing(report, column)
  return ['wal', 'level']
    .filter((store) => findRow(report, [store, cell], column) !== undefined)
    .map((store, at) => [
      at === 0 ? label : '',
      `\`${store}Storage\``,
      `${timesOf(report, [store, cell], column)} ${unit}`,
    ])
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

/** Returns the row of each run that has it. The first run must. */
function rowsOfRuns(report, key, column) {
  const { furtherRuns = [] } = report
  return [rowIn(report, key, column), ...furtherRuns.flatMap((run) => findRow(run, key, column) ?? [])]
}

function missing({ benchmark }, figure) {
  return new Error(`${RESULTS} has no ${figure} under ${benchmark}: measure it, or correct scripts/readme-figures.mjs`)
}

function rangeOf(values) {
  return [...new Set([Math.min(...values), Math.max(...values)].map(rounded))].join('–')
}

function rounded(value) {
  return significant(value).toLocaleString('en-US')
}

/** Rounds to two significant digits, because the third varies between runs. */
function significant(value) {
  return Number(value.toPrecision(2))
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = fileURLToPath(new URL('..', import.meta.url))
  const files = new Map(Object.keys(PAGES).map((page) => [page, withFigures(root, page)]))
  writeOrCheck(files, { root, command: 'node scripts/readme-figures.mjs' })
}
