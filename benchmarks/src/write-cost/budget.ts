// Compares measured costs with their budget, and lowers the budget. It reads, writes and prints nothing.
import { cellText } from '../report/report.js'
import { COMPONENT_LOADS, type Cost, FIGURES, type Figure } from './loads.js'

/** Costs by the name of the load, and the Node.js release that they were counted on. The budget file has this shape. */
export interface Costs {
  readonly node: string
  readonly loads: Readonly<Record<string, Cost>>
}

export const MAX_PERCENT_ABOVE = 5
/** A figure far below its budget would let the next regression through, or shows that the measurement is broken. */
export const MAX_PERCENT_BELOW = 10

export const FIGURE_NAMES: Readonly<Record<Figure, string>> = {
  calls: 'calls',
  heapBytes: 'heap bytes',
  bufferBytes: 'buffer bytes',
}

export interface Violation {
  readonly type: 'above' | 'below' | 'invalid'
  readonly message: string
}

/** Returns the figures that can be compared. The sizes of objects differ between releases of Node.js. */
export function comparableFigures(measured: Costs, budget: Costs): readonly Figure[] {
  return measured.node === budget.node ? FIGURES : ['calls']
}

/** Returns the budget without the loads that don't run on `platform`. */
export function budgetOn(platform: NodeJS.Platform, budget: Costs): Costs {
  if (platform === 'linux') return budget
  const loads = Object.entries(budget.loads).filter(([name]) => !isComponentLoad(name))
  return { ...budget, loads: Object.fromEntries(loads) }
}

/** Returns what is outside the budget's tolerance, and what is missing on either side. */
export function violationsOf(measured: Costs, budget: Costs): readonly Violation[] {
  const names = new Set([...Object.keys(measured.loads), ...Object.keys(budget.loads)])
  return [...names].flatMap((name): readonly Violation[] => {
    const cost = measured.loads[name]
    const allowed = budget.loads[name]
    if (cost === undefined) return [{ type: 'invalid', message: `${name}: has a budget, but wasn't measured` }]
    if (allowed === undefined) return [{ type: 'invalid', message: `${name}: has no budget` }]
    return comparableFigures(measured, budget).flatMap((figure) => {
      const pair = { actual: cost[figure], expected: allowed[figure] }
      const type = violationType(pair, mayBeZero(name, figure))
      if (type === null) return []
      const figures = `${cellText(pair.actual)} ${FIGURE_NAMES[figure]} per write, with a budget of ${cellText(pair.expected)}`
      return [{ type, message: `${name}: ${figures} (${changeText(pair)})` }]
    })
  })
}

/**
 * Returns the budget with each figure lowered to the measured one. None is raised, so that small increases add up. Loads
 * without a budget get one, and component loads that weren't measured keep theirs.
 * @throws Error if the releases of Node.js differ, or if nothing was counted for a figure
 */
export function lowered(measured: Costs, budget: Costs): Costs {
  if (measured.node !== budget.node) {
    throw new Error(`the budget is for Node.js ${budget.node} and can't be lowered on ${measured.node}`)
  }
  const loads = Object.entries(measured.loads).map(([name, cost]) => {
    const lowest = (figure: Figure): number => {
      if (!isCount(cost[figure], mayBeZero(name, figure))) {
        throw new Error(`${name}: ${cost[figure]} ${FIGURE_NAMES[figure]} can't be a budget`)
      }
      return Math.min(Math.round(cost[figure]), budget.loads[name]?.[figure] ?? Number.POSITIVE_INFINITY)
    }
    return [name, { calls: lowest('calls'), heapBytes: lowest('heapBytes'), bufferBytes: lowest('bufferBytes') }]
  })
  const skipped = Object.entries(budget.loads).filter(([name]) => isComponentLoad(name) && !(name in measured.loads))
  return { node: budget.node, loads: Object.fromEntries([...loads, ...skipped]) }
}

interface Pair {
  readonly actual: number
  readonly expected: number
}

/** Returns the relative change, such as `+5.2 %`. */
export function changeText({ actual, expected }: Pair): string {
  const percent = Math.round((1_000 * (actual - expected)) / expected) / 10
  return Number.isFinite(percent) ? `${percent < 0 ? '-' : '+'}${Math.abs(percent).toFixed(1)} %` : '–'
}

function violationType({ actual, expected }: Pair, allowsZero: boolean): Violation['type'] | null {
  if (!isCount(actual, allowsZero) || !isCount(expected, allowsZero)) return 'invalid'
  if (100 * actual > (100 + MAX_PERCENT_ABOVE) * expected) return 'above'
  return 100 * actual < (100 - MAX_PERCENT_BELOW) * expected ? 'below' : null
}

function isComponentLoad(name: string): boolean {
  return COMPONENT_LOADS.some((load) => load.name === name)
}

/** A store that reuses its buffer allocates none. Any other zero shows that the measurement is broken. */
function mayBeZero(name: string, figure: Figure): boolean {
  return figure === 'bufferBytes' && isComponentLoad(name)
}

function isCount(value: number, allowsZero: boolean): boolean {
  return Number.isFinite(value) && (allowsZero ? value >= 0 : value > 0)
}
