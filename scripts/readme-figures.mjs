// Generates the figures in the README and on the results page. Both summarize the measurements from
// `npm run bench:results`. Don't edit them by hand: run `node scripts/readme-figures.mjs`.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const MEASUREMENTS = 'benchmarks/measurements.md'
const BLOCK = /(<!-- figures: node scripts\/readme-figures\.mjs -->\n)[^]*?(<!-- end of figures -->)/

/**
 * Each row: the workload's label, the other system's label, and the lookup key in the measurements (our system, theirs,
 * workload).
 */
const COMPARISONS = [
  ['Writes, 16 callers', 'hashicorp/raft with raft-wal', 'helios-wal hashicorp-wal propose-at-16'],
  ['Writes, 64 callers', 'hashicorp/raft with raft-wal', 'helios-wal hashicorp-wal propose-at-64'],
  ['Writes, 256 callers', 'hashicorp/raft with raft-wal', 'helios-wal hashicorp-wal propose-at-256'],
  ['Writes, 64 callers', 'hashicorp/raft with BoltDB', 'helios-wal hashicorp-boltdb propose-at-64'],
  ['The same with our LevelDB store', 'hashicorp/raft with BoltDB', 'helios-level hashicorp-boltdb propose-at-64'],
  ['The same without disks', 'hashicorp/raft in memory', 'helios-memory hashicorp-memory propose-at-64'],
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
  ['Writes resume after the leader is killed, median', 'failover', ['SIGKILL of the leader'], 'median', 'ms', 1],
  ['Opening a log of a million entries', 'restart', ['wal', '1,000,000'], 'open s', 's', 1],
  ['Applying all of them, without a snapshot', 'restart', ['wal', '1,000,000'], 'all applied, once, s', 's', 1],
]

function headlines(measurements) {
  const peers = (...row) => valueIn(measurements, 'peers', row, 'operations/s')
  const ratio = (...row) => rounded(valueIn(measurements, 'peers', row, 'throughput'))
  const [latency, , , failover] = TIMES.map((time) => timeOf(measurements, time))
  const overWal = ratio('helios-wal', 'hashicorp-wal', 'propose-at-64')
  return table(
    ['', '', 'command'],
    [
      ['Writes, 64 callers', `${rounded(peers('helios-wal', 'propose-at-64'))} a second`, '`npm run bench:peers`'],
      ['Compared with hashicorp/raft and its fastest durable store', `${overWal} ×`, '`npm run bench:peers`'],
      latency,
      failover,
    ],
  )
}

function summary(measurements) {
  const [, machine] = sectionOf(measurements, 'peers').trim().split('\n')
  const comparisons = COMPARISONS.map(([what, whom, names]) => {
    const [ours, theirs, load] = names.split(' ')
    const rate = (system) => rounded(valueIn(measurements, 'peers', [system, load], 'operations/s'))
    const ratio = valueIn(measurements, 'peers', [ours, theirs, load], 'throughput')
    const verdict = ratio >= 1 ? `helios-raft, ${rounded(ratio)} ×` : `**theirs, ${rounded(1 / ratio)} ×**`
    return [what, whom, rate(ours), rate(theirs), verdict]
  })
  const fresh = (seconds) => rounded(valueIn(measurements, 'cost', ['wal', seconds], 'proposals/s'))
  const times = TIMES.map((time) => timeOf(measurements, time))
  return [
    `Measured on ${machine.trim()}.`,
    '## Which is faster',
    '`npm run bench:peers`, in operations per second. The factor is the median of the ratios within each round.',
    table(['load', 'compared with', 'helios-raft', 'theirs', 'faster'], comparisons),
    `A new cluster is slower while V8 compiles its code: ${fresh('0 to 5')} writes a second in its first 5 seconds, ` +
      `${fresh('20 to 25')} after 20 (\`npm run bench -- cost\`).`,
    '## How long things take',
    table(['', '', 'command'], times),
  ].join('\n\n')
}

const PAGES = { 'README.md': headlines, 'docs/reference/benchmark-results.md': summary }

/** Returns the page with the latest measured figures. */
export function withFigures(root, page) {
  const figures = PAGES[page](readFileSync(join(root, MEASUREMENTS), 'utf8'))
  return readFileSync(join(root, page), 'utf8').replace(BLOCK, (_, head, tail) => `${head}\n${figures}\n\n${tail}`)
}

function timeOf(measurements, [what, benchmark, row, column, unit, divisor]) {
  const value = valueIn(measurements, benchmark, row, column) / divisor
  return [what, `${rounded(value)} ${unit}`, `\`npm run bench -- ${benchmark}\``]
}

function table(head, rows) {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

function sectionOf(measurements, benchmark) {
  const [, section = ''] = measurements.split(new RegExp(`^### ${benchmark}$`, 'm'))
  return section.split(/^### /m)[0]
}

function valueIn(measurements, benchmark, row, column) {
  for (const text of sectionOf(measurements, benchmark).match(/(?:^\|.*\|\n)+/gm) ?? []) {
    const [head, , ...rows] = text.trimEnd().split('\n').map(cellsOf)
    const at = head.indexOf(column)
    const found = rows.find((cells) => row.every((cell, index) => cells[index] === cell))
    if (at >= 0 && found !== undefined) return Number(found[at].replaceAll(',', ''))
  }
  throw new Error(
    `${MEASUREMENTS} has no ${column} for ${row.join(', ')} under ${benchmark}: correct scripts/readme-figures.mjs`,
  )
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
