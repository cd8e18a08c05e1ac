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

/**
 * Returns how many items were evicted from this storage budget while the entry was applied. Reports with a `detail`
 * message describe other losses, such as dropped log rows, and aren't counted.
 */
export function evictedOf({ pressure }: Pick<AppliedEntry, 'pressure'>, name: BudgetName): number {
  const reports = pressure.filter(
    (report) => report.budget === name && report.action === 'evicted' && !('detail' in report),
  )
  return reports.reduce((sum, { count }) => sum + count, 0)
}

/**
 * Counts the unfinished and failed jobs per queue, for either `cluster.queue` or BullMQ. It counts the jobs themselves,
 * so that it doesn't rely on the totals that the state keeps.
 */
export function heldJobsOf({ parts }: ClusterState, kind: 'jobs' | 'bullmqJobs'): ReadonlyMap<string, number> {
  const counts = new Map<string, number>()
  const count = (queue: string): unknown => counts.set(queue, (counts.get(queue) ?? 0) + 1)
  if (kind === 'jobs') {
    for (const { name, jobs } of parts.queues.tables()) {
      for (const { state } of jobs.values()) if (state !== 'done') count(name)
    }
  } else {
    for (const { name, jobs } of parts.bullmq.store.tables.values()) {
      for (const { stage } of jobs.values()) if (stage !== 'completed') count(name)
    }
  }
  return counts
}

/**
 * Returns a function to call once for each job that is missing from a queue. Each call uses up one of the evictions
 * that the entry reported for that queue, and returns false if none is left.
 */
export function evictionReportsOf(entry: AppliedEntry, budget: BudgetName): (queue: string) => boolean {
  const names = budget === 'doneJobs' ? 'queues' : 'bullmqQueues'
  const used = new Map<string, number>()
  return (queue) => {
    const own = { pressure: entry.pressure.filter(({ owner }) => owner === queue) }
    used.set(queue, (used.get(queue) ?? 0) + 1)
    return (used.get(queue) ?? 0) <= evictedOf(own, budget) + evictedOf(own, 'memory') + evictedOf(own, names)
  }
}
