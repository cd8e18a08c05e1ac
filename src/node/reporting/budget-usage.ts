// Lets metrics code that has only the node read the resource budgets of the cluster layer above it.
import { processWide } from '../../base/process-wide.js'

/** The usage of one budget. Other copies of the library read these fields, so they must not change. */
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
