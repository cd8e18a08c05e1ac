// Lets an instrumentation, which knows only the node, read the budgets of the cluster layer on top of it.
import { processWide } from '../../process-wide.js'

/** Other copies of the library read these fields, so they must not change. */
export interface BudgetReading {
  readonly ratio: number
  readonly bytes: number
  readonly maxBytes: number | null
  readonly items: number
  readonly maxItems: number | null
  readonly evicted: number
  readonly refused: number
}

export const usageOfNode: WeakMap<object, () => Readonly<Record<string, BudgetReading>>> = processWide(
  'budget usage',
  () => new WeakMap(),
)
