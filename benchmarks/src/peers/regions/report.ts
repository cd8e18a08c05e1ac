// The tables and figures of `bench:peers --regions`. Figures are medians over the rounds, and each ratio is the median
// of the ratios within a round.
import { medianRatio } from '../../measure/rounds.js'
import { median } from '../../measure/samples.js'
import type { Cell, Table } from '../../report/report.js'
import { FAR, LEADER, minimumWriteMs, type RoundTrips } from './round-trips.js'
import { CALLERS, LARGE_BYTES, REGION_WORKLOADS, type RegionMeasurement, type RegionWorkload } from './rounds.js'
import type { RegionSystemName } from './systems.js'

/** All rounds of one system under one workload. */
interface Row {
  readonly system: RegionSystemName
  readonly workload: RegionWorkload
  readonly rounds: readonly RegionMeasurement[]
  /** Divides a figure by that of another system under the same workload; NaN if that system wasn't measured. */
  ratioTo(other: RegionSystemName, figure: Figure): number
}

type Figure = (measurement: RegionMeasurement) => number

const perSecond: Figure = ({ load }) => load.perSecond
// Without a successful call there is no latency, and 0 would look fast.
const latencyMs: Figure = ({ load }) => (load.operations > 0 ? load.p50Us / 1_000 : Number.NaN)
const besideMs: Figure = (each) => (each.beside ? latencyMs({ ...each, load: each.beside }) : Number.NaN)
const failed: Figure = ({ load, beside }) => load.failed + (beside?.failed ?? 0)
const elections: Figure = (each) => each.elections

const medianOf = ({ rounds }: Row, figure: Figure): number => median(rounds.map(figure))
const sumOf = ({ rounds }: Row, figure: Figure): number => rounds.reduce((sum, each) => sum + figure(each), 0)

export function regionTables(measurements: readonly RegionMeasurement[], roundTrips: RoundTrips): readonly Table[] {
  const rows = rowsOf(measurements)
  const table = (type: RegionWorkload['type'], title: string, cells: Record<string, (row: Row) => Cell>): Table => {
    const all: typeof cells = {
      member: ({ workload }) => workload.member,
      system: ({ system }) => system,
      ...cells,
      failed: (row) => sumOf(row, failed),
      elections: (row) => sumOf(row, elections),
    }
    const chosen = rows.filter(({ workload }) => workload.type === type)
    return { title, columns: Object.keys(all), rows: chosen.map((row) => Object.values(all).map((cell) => cell(row))) }
  }
  return [
    table('lone write', 'Write latency of a single caller', {
      'p50 ms': (row) => medianOf(row, latencyMs),
      'minimum ms': ({ workload }) => minimumWriteMs(roundTrips, workload.member),
      '/ minimum': (row) => timesMinimum(row, roundTrips),
      '/ etcd': (row) => row.ratioTo('etcd', latencyMs),
    }),
    table('lone read', 'Linearizable read latency of a single caller', {
      'p50 ms': (row) => medianOf(row, latencyMs),
      '/ etcd': (row) => row.ratioTo('etcd', latencyMs),
    }),
    table('throughput', `${CALLERS} callers, and one concurrent small write`, {
      bytes: ({ workload }) => workload.bytes,
      'writes/s': (row) => medianOf(row, perSecond),
      'lowest..highest': ({ rounds }) =>
        [Math.min, Math.max].map((extreme) => extreme(...rounds.map(perSecond)).toFixed(0)).join('..'),
      'MB/s': (row) => (medianOf(row, perSecond) * row.workload.bytes) / 1e6,
      '/ RaftNode': (row) => row.ratioTo('RaftNode', perSecond),
      '/ etcd': (row) => row.ratioTo('etcd', perSecond),
      'small write, p50 ms': (row) => medianOf(row, besideMs),
    }),
  ]
}

/** Each main figure is defined for one set of round trips, so other distances have none. */
export function regionFigures(
  measurements: readonly RegionMeasurement[],
  roundTrips: RoundTrips,
): Record<string, number> {
  const figures = rowsOf(measurements).flatMap((row): [string, number][] => {
    const { system, workload } = row
    if (system === 'etcd') return []
    if (roundTrips.join() === '2,150,150' && workload.type === 'lone write' && workload.member === FAR) {
      const name = `${system}-far-write-in-minimum`
      return [[name, timesMinimum(row, roundTrips)]]
    }
    if (roundTrips.join() === '80,80,80' && workload.bytes === LARGE_BYTES && system !== 'RaftNode') {
      const name = `${system}-16kB-${workload.member === LEADER ? 'leader' : 'far'}-in-RaftNode`
      return [[name, row.ratioTo('RaftNode', perSecond)]]
    }
    return []
  })
  return Object.fromEntries(figures)
}

/** Returns a line for each row that has failed calls, with one of their errors. */
export function failureLines(measurements: readonly RegionMeasurement[]): readonly string[] {
  return rowsOf(measurements).flatMap((row) => {
    const [failure] = row.rounds.flatMap(({ load, beside }) => load.failure ?? beside?.failure ?? [])
    const { type, member, bytes } = row.workload
    const where = `${row.system}, ${type} on ${member}, ${bytes} B`
    return failure === undefined ? [] : `${sumOf(row, failed)} calls failed (${where}), such as: ${failure}`
  })
}

function timesMinimum(row: Row, roundTrips: RoundTrips): number {
  return medianOf(row, latencyMs) / minimumWriteMs(roundTrips, row.workload.member)
}

function rowsOf(measurements: readonly RegionMeasurement[]): readonly Row[] {
  return REGION_WORKLOADS.flatMap((workload) => {
    const taken = measurements.filter((each) => each.workload === workload)
    const roundsOf = (name: RegionSystemName) => taken.filter(({ system }) => system === name)
    return [...new Set(taken.map(({ system }) => system))].map(
      (system): Row => ({
        system,
        workload,
        rounds: roundsOf(system),
        ratioTo: (other, figure) => medianRatio(roundsOf(system).map(figure), roundsOf(other).map(figure)),
      }),
    )
  })
}
