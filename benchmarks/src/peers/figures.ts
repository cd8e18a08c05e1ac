// Turns the rounds into ratios. They are taken within a round, because the machine drifts from one round to the next.
import { median } from '../measure/samples.js'
import { cellText } from '../report/report.js'
import { type Judged, judged } from '../report/targets.js'
import { type Comparison, type SystemName, targetOf, type Workload, workloadName } from './comparisons.js'
import type { Round, Taken } from './one-system.js'

/** Of ours divided by theirs, over the rounds. */
interface Ratio {
  readonly median: number
  readonly lowest: number
  readonly highest: number
}

export interface Compared {
  readonly comparison: Comparison
  readonly throughput: Ratio
  /** Of the processor time that an operation takes on all servers. */
  readonly cost: Ratio
  /** Where the time of our leader goes; null if that wasn't looked at. */
  readonly why: string | null
}

export function compare(comparisons: readonly Comparison[], taken: readonly Taken[]): readonly Compared[] {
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
      why: ours === undefined || ours.why === null ? null : `${bill(ours, theirs)}${ours.why}`,
    }
  })
}

const cpuUsOf = ({ used }: Round) => used.cpuUs ?? Number.NaN

/** What limits both when they keep the processors busy. Empty where the system doesn't tell. */
function bill(ours: Taken, theirs: Taken | undefined): string {
  const costs = [ours, theirs].map((taken) => median(taken?.rounds.map(cpuUsOf) ?? []))
  if (costs.some(Number.isNaN)) return ''
  const [here, there] = costs.map(cellText)
  return `an operation takes ${here} µs of processor time on our servers and ${there} µs on theirs; `
}

/** Each target with its figure. */
export function verdicts(of: readonly Compared[]): readonly Judged[] {
  return of.flatMap(({ comparison, cost, why }) => {
    const target = targetOf(comparison)
    return target === null ? [] : [judged(target, cost.median, why)]
  })
}

function spread(values: readonly number[]): Ratio {
  return { median: median(values), lowest: Math.min(...values), highest: Math.max(...values) }
}

function find(taken: readonly Taken[], system: SystemName, workload: Workload): Taken | undefined {
  return taken.find((each) => each.system === system && workloadName(each.workload) === workloadName(workload))
}
