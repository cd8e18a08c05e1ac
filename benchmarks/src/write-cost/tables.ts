// The tables of the write budget: costs next to a baseline, and the functions whose calls have grown.
import { cellText, type Table } from '../report/report.js'
import { changeText, comparableFigures, type Costs, FIGURE_NAMES } from './budget.js'
import { FIGURES, type Measurement } from './loads.js'

const FUNCTIONS_PER_LOAD = 8
/** Smaller increases, in calls per write, aren't listed. */
const MIN_INCREASE = 0.05

export function costTable(title: string, { measured, baseline }: Record<'measured' | 'baseline', Costs>): Table {
  const compared = comparableFigures(measured, baseline)
  const rows = Object.entries(measured.loads).map(([name, cost]) => [
    name,
    ...FIGURES.map((figure) => {
      const actual = cost[figure]
      const expected = baseline.loads[name]?.[figure] ?? Number.NaN
      return `${cellText(actual)} (${compared.includes(figure) ? changeText({ actual, expected }) : 'skipped'})`
    }),
  ])
  return { title, columns: ['load', ...FIGURES.map((figure) => FIGURE_NAMES[figure])], rows }
}

/** Lists the largest increases of each load. A function that was moved or renamed appears as new. */
export function growthTable({ before, after }: Record<'before' | 'after', Measurement>): Table {
  const rows = Object.entries(after).flatMap(([name, { functions }]) =>
    Object.entries(functions)
      .map(([key, calls]) => ({ key, calls, increase: calls - (before[name]?.functions[key] ?? 0) }))
      .filter(({ increase }) => increase >= MIN_INCREASE)
      .sort((one, other) => other.increase - one.increase)
      .slice(0, FUNCTIONS_PER_LOAD)
      .map(({ key, calls, increase }) => [name, key, calls, `+${cellText(increase)}`]),
  )
  return { title: 'Functions that grew most', columns: ['load', 'function', 'calls per write', 'increase'], rows }
}
