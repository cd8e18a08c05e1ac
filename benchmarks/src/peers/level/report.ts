// The tables and figures of `bench:peers --level`. Throughput and processor time are means over all rounds, because a
// median would leave out the rounds in which LevelDB compacts.
import { median } from '../../measure/samples.js'
import type { Cell, Report } from '../../report/report.js'
import type { LevelResults, LevelRound } from './rounds.js'
import type { LevelWorkload } from './systems.js'

type Summary = Readonly<Record<'perSecond' | 'p50Us' | 'p99Us' | 'cpuUs' | 'clientCpuUs', number>>

const LOAD = ['operation', 'callers', 'system']
const FIGURES = ['operations/s', 'p50 µs', 'p99 µs', 'CPU µs per operation', 'client CPU µs per operation']
const RATIOS = ['throughput', 'lowest..highest', 'p50', 'p99', 'processor time', "with etcd's client"]

export function levelTables(taken: readonly LevelResults[]): Pick<Required<Report>, 'tables' | 'figures'> {
  const figureRows = taken.map(({ workload, rounds }) => {
    const { perSecond, p50Us, p99Us, cpuUs, clientCpuUs } = summaryOf(rounds)
    return [...loadCells(workload), perSecond, p50Us, p99Us, cpuUs, clientCpuUs]
  })
  const pairs = taken.flatMap((results) => {
    const { operation, callers, system } = results.workload
    const etcd = taken.find(
      ({ workload }) => workload.system === 'etcd' && workload.operation === operation && workload.callers === callers,
    )
    return etcd === undefined || system === 'etcd' ? [] : [[results, etcd] as const]
  })
  const ratioRows = pairs.map(([results, etcd]) => [...loadCells(results.workload), ...ratioCells(results, etcd)])
  const tables = [
    { title: 'Throughput and latency', columns: [...LOAD, ...FIGURES], rows: figureRows },
    { title: 'Ratio to etcd', columns: [...LOAD, ...RATIOS], rows: ratioRows },
  ].filter(({ rows }) => rows.length > 0)
  return { tables, figures: Object.fromEntries(pairs.flatMap(([results, etcd]) => figuresOf(results, etcd))) }
}

function summaryOf(rounds: readonly LevelRound[]): Summary {
  const sum = (pick: (round: LevelRound) => number) => rounds.reduce((total, round) => total + pick(round), 0)
  const count = sum(({ operations }) => operations)
  return {
    perSecond: count / sum(({ operations, perSecond }) => operations / perSecond),
    p50Us: median(rounds.map(({ p50Us }) => p50Us)),
    p99Us: median(rounds.map(({ p99Us }) => p99Us)),
    cpuUs: sum(({ operations, cpuUs }) => operations * cpuUs) / count,
    clientCpuUs: sum(({ operations, clientCpuUs }) => operations * (clientCpuUs ?? Number.NaN)) / count,
  }
}

function loadCells({ operation, callers, system, isOnFollower, isSeparate }: LevelWorkload): readonly Cell[] {
  const place = system === 'helios-raft' ? [isOnFollower ? 'follower' : 'leader'] : []
  return [operation, callers, [system, ...place, ...(isSeparate ? ['separate calls'] : [])].join(', ')]
}

function ratioCells(results: LevelResults, etcd: LevelResults): readonly Cell[] {
  const here = summaryOf(results.rounds)
  const there = summaryOf(etcd.rounds)
  const inRounds = results.rounds.map(({ perSecond }, at) => perSecond / (etcd.rounds[at]?.perSecond ?? Number.NaN))
  const spread = [Math.min(...inRounds), Math.max(...inRounds)].map((ratio) => ratio.toFixed(1)).join('..')
  const others = (['p50Us', 'p99Us', 'cpuUs'] as const).map((figure) => here[figure] / there[figure])
  return [here.perSecond / there.perSecond, spread, ...others, here.cpuUs / (there.cpuUs + there.clientCpuUs)]
}

/**
 * Returns the main figures, which are relative to etcd. They cover only calls on the leader, each in its own
 * macrotask, which is the harder load. etcd's CPU time excludes its client.
 */
function figuresOf({ workload, rounds }: LevelResults, etcd: LevelResults): readonly (readonly [string, number])[] {
  if (!workload.isSeparate || workload.isOnFollower) return []
  const here = summaryOf(rounds)
  const there = summaryOf(etcd.rounds)
  const name = `replicated-level-in-etcd-${workload.operation}-at-${workload.callers}`
  const rate = [name, here.perSecond / there.perSecond] as const
  return workload.operation === 'range' ? [rate] : [rate, [`processor-time-${name}`, here.cpuUs / there.cpuUs]]
}
