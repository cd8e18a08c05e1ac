// The types and helpers that the checkers of the `data` profile share.
import type { BudgetName } from '../../../../dist/cluster/state/budgets.js'
import type { ClusterState } from '../../../../dist/cluster/state/cluster-state.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'

export interface CheckerWorld {
  readonly invariants: Pick<Invariants, 'fail'>
  readonly coverage: Pick<Coverage, 'count'>
}

/** Returns how many items the entry reported as evicted from this budget. Reports with a `detail` aren't counted. */
export function evictedOf({ pressure }: Pick<AppliedEntry, 'pressure'>, name: BudgetName): number {
  const reports = pressure.filter(
    (report) => report.budget === name && report.action === 'evicted' && !('detail' in report),
  )
  return reports.reduce((sum, { count }) => sum + count, 0)
}

/** Counts the unfinished and failed jobs of each queue of one kind, without relying on the state's own totals. */
export function heldJobsOf({ parts }: ClusterState, kind: 'jobs' | 'bullmqJobs'): ReadonlyMap<string, number> {
  const counts = new Map<string, number>()
  const count = (queue: string): unknown => counts.set(queue, (counts.get(queue) ?? 0) + 1)
  if (kind === 'jobs') {
    for (const { name, jobs } of parts.queues.tables())
      for (const { state } of jobs.values()) if (state !== 'done') count(name)
  } else {
    for (const { name, jobs } of parts.bullmq.store.tables.values())
      for (const { stage } of jobs.values()) if (stage !== 'completed') count(name)
  }
  return counts
}

/**
 * Returns a function that matches one missing job of a queue with an eviction that the entry reported. That function
 * returns false if no report is left.
 */
export function evictionReportsOf(entry: AppliedEntry, budget: BudgetName): (queue: string) => boolean {
  const used = new Map<string, number>()
  return (queue) => {
    const own = { pressure: entry.pressure.filter(({ owner }) => owner === queue) }
    used.set(queue, (used.get(queue) ?? 0) + 1)
    return (used.get(queue) ?? 0) <= evictedOf(own, budget) + evictedOf(own, 'memory')
  }
}
