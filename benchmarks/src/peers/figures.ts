// Computes ratios from the rounds. Each ratio is taken within a round, because machine performance drifts between
// rounds.
import { median } from '../measure/samples.js'
import { cellText } from '../report/report.js'
import { type TargetResult, evaluateTarget } from '../report/targets.js'
import { type Comparison, type BuildName, targetOf, type Workload, workloadName } from './comparisons.js'
import type { Round, WorkloadResults } from './one-system.js'

/** Our result divided by theirs, summarized over the rounds. */
interface Ratio {
  readonly median: number
  readonly lowest: number
  readonly highest: number
}

export interface Compared {
  readonly comparison: Comparison
  readonly throughput: Ratio
  /** Ratio of CPU time per operation, summed over all servers. */
  readonly cost: Ratio
  /** Summary of our leader's CPU profile; null if it wasn't profiled. */
  readonly why: string | null
}

export function compare(comparisons: readonly Comparison[], taken: readonly WorkloadResults[]): readonly Compared[] {
  return comparisons.map((comparison) => {
    const [ours, theirs] = [comparison.ours, comparison.theirs].map((name) => find(taken, name, comparison.workload))
    const ratio = (pick: (round: Round) => number) => {
      const against = theirs?.rounds.map(pick) ?? []
      return spread((ours?.rounds ?? []).map((round, at) => pick(round) / (against[at] ?? Number.NaN)))
    }
    return {
      comparison,
      throughput: ratio(({ perSecond }) => perSecond),
      cost: ratio(cpuUsOf),
      why: ours === undefined || ours.why === null ? null : `${describeCpuCost(ours, theirs)}${ours.why}`,
    }
  })
}

const cpuUsOf = ({ used }: Round) => used.cpuUs ?? Number.NaN

/**
 * Describes the CPU time per operation of both systems, which is their limit when CPU-bound. Empty if the OS doesn't
 * report it.
 */
function describeCpuCost(ours: WorkloadResults, theirs: WorkloadResults | undefined): string {
  const costs = [ours, theirs].map((taken) => median(taken?.rounds.map(cpuUsOf) ?? []))
  if (costs.some(Number.isNaN)) return ''
  const [here, there] = costs.map(cellText)
  return `an operation takes ${here} µs of processor time on our servers and ${there} µs on theirs; `
}

/** Evaluates each target against its measured value. */
export function verdicts(of: readonly Compared[]): readonly TargetResult[] {
  return of.flatMap(({ comparison, throughput, why }) => {
    const target = targetOf(comparison)
    return target === null ? [] : [evaluateTarget(target, throughput.median, why)]
  })
}

function spread(values: readonly number[]): Ratio {
  return { median: median(values), lowest: Math.min(...values), highest: Math.max(...values) }
}

function find(taken: readonly WorkloadResults[], system: BuildName, workload: Workload): WorkloadResults | undefined {
  return taken.find((each) => each.system === system && workloadName(each.workload) === workloadName(workload))
}
