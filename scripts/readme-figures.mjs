// Generates the figures in the README and on the results page. Both summarize the measurements from
// `npm run bench:results`. Don't edit them by hand: run `node scripts/readme-figures.mjs`.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const MEASUREMENTS = 'benchmarks/measurements.md'
const BLOCK = /(<!-- figures: node scripts\/readme-figures\.mjs -->\n)[^]*?(<!-- end of figures -->)/

/** The other Raft libraries that write durably, by their names in the measurements. */
const PEERS = {
  dragonboat: 'dragonboat',
  'hashicorp-wal': 'hashicorp/raft with raft-wal',
  'hashicorp-boltdb': 'hashicorp/raft with BoltDB',
}
const DEFAULT_CODEC = 'helios-wal-msgpack'
const WRITERS = { [DEFAULT_CODEC]: 'helios-raft, default codec', 'helios-wal': 'helios-raft', ...PEERS }

/**
 * Each row: the workload's label, the other system's label, and the lookup key in the measurements (our system, theirs,
 * workload).
 */
const COMPARISONS = [
  [
    'Writes with our LevelDB store, 64 callers',
    'hashicorp/raft with BoltDB',
    'helios-level hashicorp-boltdb propose-at-64',
  ],
  ['Writes without disks, 64 callers', 'hashicorp/raft in memory', 'helios-memory hashicorp-memory propose-at-64'],
  ['Atlas KV `GET`, 64 clients', 'etcd', 'atlas etcd get-at-64'],
  ['Atlas KV `SET`, 64 clients', 'etcd', 'atlas etcd set-at-64'],
  ['Atlas KV `SET`, 64 clients', 'Redis, which waits for no replica', 'atlas redis set-at-64'],
]

/**
 * Each row: label, benchmark, leading cells of the source row, source column, unit, and the divisor that converts to
 * that unit.
 */
const TIMES = [
  ['One write on its own, median', 'latency', ['wal'], 'p50 µs', 'ms', 1000],
  ['One write on its own, 99th percentile', 'latency', ['wal'], 'p99 µs', 'ms', 1000],
  ['One write among 64 callers, median', 'cost', ['wal', '64'], 'p50 µs', 'ms', 1000],
  ['Writes resume after the leader is killed', 'failover', ['SIGKILL of the leader'], 'median', 'ms', 1],
  ['Opening a log of a million entries', 'restart', ['wal', '1,000,000'], 'open s', 's', 1],
  ['Applying all of them, without a snapshot', 'restart', ['wal', '1,000,000'], 'all applied, once, s', 's', 1],
]

/** Returns three sentences on the default codec: the usual load, a lone write, and our worst concurrent load. */
function headlines(measurements) {
  const compare = (load) => {
    const rate = (system) => valueIn(measurements, 'peers', [system, load], 'operations/s')
    const range = (system) => ratesOf(measurements, [system, load])
    const peer = measuredWith(measurements, load, PEERS).reduce((one, other) => (rate(other) > rate(one) ? other : one))
    return { load, peer, ours: range(DEFAULT_CODEC), theirs: range(peer), ratio: rate(DEFAULT_CODEC) / rate(peer) }
  }
  const usual = compare('propose-at-64')
  const worst = writeLoads(measurements, DEFAULT_CODEC)
    .filter((load) => load !== 'propose-at-1')
    .map(compare)
    .reduce(lowerRatio)
  const lone = compare('propose-at-1')
  const name = ({ peer }) => PEERS[peer].split(' ')[0]
  const { callers, size } = partsOf(worst.load)
  return [
    `With \`walStorage\` and the default codec, three processes on two cores store ${usual.ours} writes a second for 64 callers; the fastest peer that we have run, ${name(usual)}, stores ${usual.theirs}.`,
    `For one caller, that peer is ${name(lone)}: ${lone.theirs} against our ${lone.ours}.`,
    `With ${callers} callers and commands of ${size}, ${name(worst)} ${worst.ratio < 1 ? 'wins' : 'comes closest'}: ${worst.theirs} against our ${worst.ours}.`,
  ].join('\n')
}

function summary(measurements) {
  const [, machine] = sectionOf(measurements, 'peers').trim().split('\n')
  const comparisons = COMPARISONS.map(([what, whom, names]) => {
    const [ours, theirs, load] = names.split(' ')
    const rate = (system) => ratesOf(measurements, [system, load])
    return [what, whom, rate(ours), rate(theirs), ratiosOf(measurements, [ours, theirs, load])]
  })
  const fresh = (seconds) => rounded(valueIn(measurements, 'cost', ['wal', seconds], 'proposals/s'))
  const times = TIMES.map((time) => timeOf(measurements, time))
  return [
    `Measured on ${machine.trim()}.`,
    '## Which is faster',
    `\`npm run bench:peers\`${codecOf(measurements, 'peers')} unless stated, in operations per second. Ranges span the rounds; latencies are medians. Ratios divide helios-raft's rate by theirs within a round; bold means we usually lose.`,
    writes(measurements),
    table(['load', 'compared with', 'helios-raft', 'theirs', 'ratio'], comparisons),
    `A new cluster is slower while V8 compiles its code: ${fresh('0 to 5')} writes a second in its first 5 seconds, ` +
      `${fresh('20 to 25')} after 20 (\`npm run bench -- cost\`).`,
    '## How long things take',
    table(['', '', 'command'], times),
  ].join('\n\n')
}

/** Returns the table of durable writes: under each load, every library that was measured with it. */
function writes(measurements) {
  const rows = writeLoads(measurements).flatMap((load) =>
    measuredWith(measurements, load, WRITERS).map((system, at) => {
      const cells = rowIn(measurements, 'peers', [system, load], 'operations/s')
      const ms = ['p50 µs', 'p99 µs', 'p99.9 µs'].map((column) => {
        const us = numberOf(cells[column] ?? '–')
        return Number.isNaN(us) ? (cells[column] ?? '–') : rounded(us / 1000)
      })
      const ratios = system in PEERS ? ratiosOf(measurements, ['helios-wal', system, load]) : ''
      return [at === 0 ? loadLabel(load) : '', WRITERS[system], ratesOf(measurements, [system, load]), ratios, ...ms]
    }),
  )
  return table(['callers × command', 'library', 'writes', 'ratio', 'p50, ms', 'p99', 'p99.9'], rows)
}

function writeLoads(measurements, ours = 'helios-wal') {
  const rows = rowsIn(measurements, 'peers', 'p50 µs').filter(({ system }) => system === ours)
  return rows.map(({ load }) => load)
}

/** Returns the keys of `systems` that were measured with the load. */
function measuredWith(measurements, load, systems) {
  const rows = rowsIn(measurements, 'peers', 'p50 µs').filter((row) => row.load === load)
  return Object.keys(systems).filter((system) => rows.some((row) => row.system === system))
}

function ratesOf(measurements, row) {
  const column = 'lowest..highest operations/s'
  return rangeOf(rowIn(measurements, 'peers', row, column)[column].split('..'))
}

function ratiosOf(measurements, row) {
  const { throughput, lowest, highest } = rowIn(measurements, 'peers', row, 'throughput')
  const range = rangeOf([lowest, highest])
  return numberOf(throughput) < 1 ? `**${range}**` : range
}

function rangeOf(cells, divisor = 1) {
  return [...new Set(cells.map((cell) => rounded(numberOf(cell) / divisor)))].join('–')
}

const lowerRatio = (one, other) => (other.ratio < one.ratio ? other : one)

function partsOf(load) {
  const [, callers, kib] = /^propose-at-(\d+)(?:-(\d+)KiB)?$/.exec(load)
  return { callers: Number(callers).toLocaleString('en-US'), size: kib === undefined ? '256 B' : `${kib} KiB` }
}

function loadLabel(load) {
  const { callers, size } = partsOf(load)
  return `${callers} × ${size}`
}

/** Returns a suffix with the codec that the benchmark's notes name, if they name one. */
function codecOf(measurements, benchmark) {
  const [codec] = /`\w+Codec`/.exec(sectionOf(measurements, benchmark)) ?? []
  return codec === undefined ? '' : `, with ${codec}`
}

const PAGES = { 'README.md': headlines, 'docs/reference/benchmark-results.md': summary }

/** Returns the page with the latest measured figures. */
export function withFigures(root, page) {
  const figures = PAGES[page](readFileSync(join(root, MEASUREMENTS), 'utf8'))
  return readFileSync(join(root, page), 'utf8').replace(BLOCK, (_, head, tail) => `${head}\n${figures}\n\n${tail}`)
}

function timeOf(measurements, [what, benchmark, row, column, unit, divisor]) {
  return [
    `${what}${codecOf(measurements, benchmark)}`,
    `${rangeOf(extremesOf(measurements, benchmark, row, column), divisor)} ${unit}`,
    `\`npm run bench -- ${benchmark}\``,
  ]
}

/** Returns the cells of the lowest and highest round, or the column's own cell if the rounds weren't recorded. */
function extremesOf(measurements, benchmark, row, column) {
  const ranged = `lowest..highest ${column}`
  if (rowsIn(measurements, benchmark, ranged).length > 0) {
    return rowIn(measurements, benchmark, row, ranged)[ranged].split('..')
  }
  const found = rowIn(measurements, benchmark, row, column)
  const columns = Object.keys(found)
  return columns[columns.indexOf(column) + 1] === 'shortest' ? [found.shortest, found.longest] : [found[column]]
}

function table(head, rows) {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

function sectionOf(measurements, benchmark) {
  const [, section = ''] = measurements.split(new RegExp(`^### ${benchmark}$`, 'm'))
  return section.split(/^### /m)[0]
}

/** Returns the rows of all the benchmark's tables that have the column. A row maps each column to its cell. */
function rowsIn(measurements, benchmark, column) {
  return (sectionOf(measurements, benchmark).match(/(?:^\|.*\|\n)+/gm) ?? []).flatMap((text) => {
    const [head, , ...rows] = text.trimEnd().split('\n').map(cellsOf)
    if (!head.includes(column)) return []
    return rows.map((cells) => ({ ...Object.fromEntries(head.map((name, at) => [name, cells[at]])), cells }))
  })
}

/** Returns the first row that has the column and begins with the cells of `row`. */
function rowIn(measurements, benchmark, row, column) {
  const found = rowsIn(measurements, benchmark, column).find(({ cells }) => row.every((cell, at) => cells[at] === cell))
  if (found !== undefined) return found
  throw new Error(
    `${MEASUREMENTS} has no ${column} for ${row.join(', ')} under ${benchmark}: correct scripts/readme-figures.mjs`,
  )
}

function valueIn(measurements, benchmark, row, column) {
  return numberOf(rowIn(measurements, benchmark, row, column)[column])
}

function numberOf(cell) {
  return Number(cell.replaceAll(',', ''))
}

function cellsOf(line) {
  return line
    .slice(1, -1)
    .split('|')
    .map((cell) => cell.trim())
}

/** Rounds to two significant digits, because the third varies between runs. */
function rounded(value) {
  return Number(value.toPrecision(2)).toLocaleString('en-US')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = fileURLToPath(new URL('..', import.meta.url))
  for (const page of Object.keys(PAGES)) writeFileSync(join(root, page), withFigures(root, page))
}
