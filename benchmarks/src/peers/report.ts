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
import { SLOW_SYNC_NOTE } from './slow-sync.js'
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
  const position = ({ workload }: WorkloadResults) => ROWS.indexOf(workloadName(workload))
  const byWorkload = taken.toSorted((one, other) => position(one) - position(other))
  return {
    benchmark: 'peers',
    conditions,
    options,
    notes: [
      ...(versions.length > 0 ? [versions.join(', ')] : []),
      `Three processes on one machine, ${COMMAND_BYTES} B per command unless the load names a size; ${warmUpSeconds} s of load on each system, then medians of ${rounds} rounds of ${seconds} s.`,
      `${CODEC_NOTE} Its msgpack, heap, old-space and slow-sync systems use the default, \`msgpackCodec\`.`,
      ...(taken.some(({ system }) => system.includes('-slow-sync')) ? [SLOW_SYNC_NOTE] : []),
      `p99.9 needs ${MIN_CALLS_FOR_P999.toLocaleString('en')} calls in every round (--seconds), and redis-benchmark doesn't report it.`,
      '"Bare" is bare-node for proposals, and bare-server for GET and SET.',
      CAN_PAUSE
        ? 'While one system is measured, the others are paused.'
        : 'While one system is measured, the others are idle but not paused, which lowers all rates.',
      ...(options.skipsProfiles !== true && taken.some(({ systemCalls }) => systemCalls === null) ? [UNCOUNTED] : []),
    ],
    tables: [
      baselineTable(anchors),
      rateTable(byWorkload),
      costTable(byWorkload),
      coldStartTable(fresh, taken),
      ratioTable(compared),
      ...taken.flatMap(({ parts }) => parts ?? []),
    ],
    figures: Object.fromEntries(compared.map((each) => [comparisonName(each.comparison), each.throughput.median])),
    targets: verdicts(compared),
  }
}

function rateTable(taken: readonly WorkloadResults[]): Table {
  const rows = taken.map(({ system, workload, rounds }) => [
    system,
    workloadName(workload),
    ...summaryCells(rounds).toSpliced(3, 0, p999Cell(rounds)),
  ])
  const columns = ['system', 'load', 'operations/s', 'p50 µs', 'p99 µs', 'p99.9 µs', 'lowest..highest operations/s']
  return { title: 'Throughput and latency', columns, rows, shownIn: 'summary' }
}

function costTable(taken: readonly WorkloadResults[]): Table {
  const rows = taken.map(({ system, workload, rounds, systemCalls }) => {
    const cpuUs = median(rounds.map(({ used }) => used.cpuUs ?? Number.NaN))
    const readsAndWrites = median(rounds.map(({ used }) => used.readsAndWrites ?? Number.NaN))
    const for1000 = [systemCalls ?? Number.NaN, readsAndWrites].map((count) => count * 1_000)
    const failed = rounds.reduce((sum, round) => sum + round.failed, 0)
    const inBare = compare([{ ours: system, theirs: bareFor(workload), workload }], taken).flatMap(
      ({ throughput, cost }) => [throughput.median, cost.median],
    )
    return [system, workloadName(workload), failed, cpuUs, ...for1000, ...inBare, fullCollectionsOf(rounds)]
  })
  const cost = ['CPU µs per operation', 'system calls per 1,000', 'of which reads and writes']
  const columns = [
    'system',
    'load',
    'failed',
    ...cost,
    'throughput ÷ bare',
    'CPU time ÷ bare',
    'full collections per 100,000',
  ]
  return { title: 'Failed calls and cost per operation', columns, rows }
}

/** Counts over all rounds, because a single one may have none. */
function fullCollectionsOf(rounds: readonly Round[]): number {
  const collections = rounds.reduce((sum, { fullCollections = Number.NaN }) => sum + fullCollections, 0)
  return (collections / rounds.reduce((sum, { operations }) => sum + operations, 0)) * 100_000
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
  const processor = ['CPU µs per operation', 'when warm', 'CPU time, cold ÷ warm']
  const columns = ['system', 'load', 'operations/s', 'when warm', ...processor]
  return { title: 'Cold start: the first seconds under load', columns, rows }
}

function ratioTable(compared: readonly Compared[]): Table {
  const rows = compared.map(({ comparison: { ours, theirs, workload }, throughput, cost }) => {
    const { median: ratio, lowest, highest } = throughput
    return [ours, theirs, workloadName(workload), ratio, lowest, highest, cost.median, cost.lowest, cost.highest]
  })
  const columns = [
    'ours',
    'divided by',
    'load',
    'throughput',
    'lowest',
    'highest',
    'CPU time per operation',
    'its lowest',
    'its highest',
  ]
  return { title: 'Ratio to each peer, within a round', columns, rows, shownIn: 'summary' }
}
