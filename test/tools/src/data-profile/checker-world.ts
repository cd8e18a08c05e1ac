// What the checkers of the `data` profile share.
import type { BudgetName } from '../../../../dist/cluster/state/budgets.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { AppliedEntry } from '../cluster-profile/layer-machine.js'

export interface CheckerWorld {
  readonly invariants: Pick<Invariants, 'fail'>
  readonly coverage: Pick<Coverage, 'count'>
}

/** Returns how many items the entry reported as evicted from this budget. */
export function evictedOf({ pressure }: AppliedEntry, name: BudgetName): number {
  const reports = pressure.filter(({ budget, action }) => budget === name && action === 'evicted')
  return reports.reduce((sum, { count }) => sum + count, 0)
}
