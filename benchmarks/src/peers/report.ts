// Builds the comparison report: each system's results, and the ratios of ours to the others.
import { CODEC_NOTE } from '../cluster/codecs.js'
import { type Baselines, baselineTable } from '../measure/baselines.js'
import type { Conditions } from '../report/conditions.js'
import type { Cell, Report, Table } from '../report/report.js'
import { summaryCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { UNCOUNTED } from '../measure/system-calls.js'
import { bareFor, comparisonName, ROWS, workloadName } from './comparisons.js'
import { compare, type Compared, verdicts } from './figures.js'
import type { PeersOptions } from './options.js'
import type { ColdStart, Round, WorkloadResults } from './one-system.js'
import { COMMAND_BYTES } from './system.js'
import { CAN_PAUSE } from '../cluster/systems.js'

/** With fewer calls in a round, none of them is slower than the 99.9th percentile. */
const MIN_CALLS_FOR_P999 = 1_000
const TOO_FEW = 'too few calls'

interface Measured {
  readonly conditions: Conditions
  /** Versions of the other systems and their compilers. */
  readonly versions: readonly string[]
  readonly options: PeersOptions
  readonly anchors: readonly Baselines[]
  readonly fresh: readonly ColdStart[]
  readonly taken: readonly WorkloadResults[]
  readonly compared: readonly Compared[]
}

export function peersReport({ conditions, versions, options, anchors, fresh, taken, compared }: Measured): Report {
  const { rounds, seconds, warmUpSeconds } = options
  return {
    benchmark: 'peers',
    conditions,
    options,
    notes: [
      ...(versions.length > 0 ? [versions.join(', ')] : []),
      `Three processes on one machine, ${COMMAND_BYTES} B a command unless the load names a size; ${warmUpSeconds} s of load on each system, then medians of ${rounds} rounds of ${seconds} s.`,
      `${CODEC_NOTE} Only helios-wal-msgpack has the default, \`msgpackCodec\`.`,
      `p99.9 needs ${MIN_CALLS_FOR_P999.toLocaleString('en')} calls in every round (--seconds), and redis-benchmark doesn't report it.`,
      '"In bare" is the ratio to bare-node, which always writes to disk, or for clients to bare-server, one process that stores nothing.',
      CAN_PAUSE
        ? 'While one system is measured, the processes of the others stand still.'
        : 'While one system is measured, the others are idle, but run: each does less than it would alone.',
      ...(taken.some(({ systemCalls }) => systemCalls === null) ? [UNCOUNTED] : []),
    ],
    tables: [
      baselineTable(anchors),
      systemTable(taken),
      coldStartTable(fresh, taken),
      ratioTable(compared),
      ...taken.flatMap(({ parts }) => parts ?? []),
    ],
    figures: Object.fromEntries(compared.map((each) => [comparisonName(each.comparison), each.throughput.median])),
    targets: verdicts(compared),
  }
}

function systemTable(taken: readonly WorkloadResults[]): Table {
  const position = ({ workload }: WorkloadResults) => ROWS.indexOf(workloadName(workload))
  const byWorkload = taken.toSorted((one, other) => position(one) - position(other))
  const rows = byWorkload.map(({ system, workload, rounds, systemCalls }) => {
    const cpuUs = median(rounds.map(({ used }) => used.cpuUs ?? Number.NaN))
    const readsAndWrites = median(rounds.map(({ used }) => used.readsAndWrites ?? Number.NaN))
    const for1000 = [systemCalls ?? Number.NaN, readsAndWrites].map((count) => count * 1_000)
    const failed = rounds.reduce((sum, round) => sum + round.failed, 0)
    const inBare = compare([{ ours: system, theirs: bareFor(workload), workload }], taken).flatMap(
      ({ throughput, cost }) => [throughput.median, cost.median],
    )
    const load = summaryCells(rounds).toSpliced(3, 0, p999Cell(rounds))
    return [system, workloadName(workload), ...load, failed, cpuUs, ...for1000, ...inBare]
  })
  const load = ['operations/s', 'p50 µs', 'p99 µs', 'p99.9 µs', 'lowest..highest operations/s', 'failed']
  const cost = ['processor µs an operation', 'system calls for 1,000', 'of them reads and writes']
  const columns = ['system', 'load', ...load, ...cost, 'throughput in bare', 'processor time in bare']
  return { title: 'What each system does', columns, rows }
}

function p999Cell(rounds: readonly Round[]): Cell {
  if (rounds.some(({ operations }) => operations < MIN_CALLS_FOR_P999)) return TOO_FEW
  return median(rounds.map(({ p999Us = Number.NaN }) => p999Us))
}

/** Builds the table that compares cold-start and warm performance under the same load. */
function coldStartTable(fresh: readonly ColdStart[], taken: readonly WorkloadResults[]): Table {
  const rows = fresh.map(({ system, workload, perSecond, used }) => {
    const load = workloadName(workload)
    const warm = taken.find((each) => each.system === system && workloadName(each.workload) === load)?.rounds ?? []
    const warmUs = median(warm.map((round) => round.used.cpuUs ?? Number.NaN))
    const cpuUs = used.cpuUs ?? Number.NaN
    return [system, load, perSecond, median(warm.map((round) => round.perSecond)), cpuUs, warmUs, cpuUs / warmUs]
  })
  const processor = ['processor µs an operation', 'when warm', 'fresh in warm']
  const columns = ['system', 'load', 'operations/s', 'when warm', ...processor]
  return { title: 'The first seconds of a fresh system', columns, rows }
}

function ratioTable(compared: readonly Compared[]): Table {
  const rows = compared.map(({ comparison: { ours, theirs, workload }, throughput, cost }) => {
    const { median: ratio, lowest, highest } = throughput
    return [ours, theirs, workloadName(workload), ratio, lowest, highest, cost.median]
  })
  const columns = ['ours', 'in theirs', 'load', 'throughput', 'lowest', 'highest', 'processor time of an operation']
  return { title: 'Ours in theirs, within a round', columns, rows }
}
