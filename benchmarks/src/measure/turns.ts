// Compares systems that are restarted for every round. Each round measures all systems one after another, and ratios
// are computed within a round, so that slow changes in the machine's speed cancel out.
import { cellText, type Table } from '../report/report.js'
import { orderForRound, type Progress, spreadCells } from './rounds.js'

/** The figures of one system in one round, by the label of their row. */
export type Rows = Record<string, number>

/** The figures of every round, by the name of the measured system. */
export type Turns = ReadonlyMap<string, readonly Rows[]>

/** The names of two systems to compare: the first system's figures are divided by the second's. */
export type Ratio = readonly [dividend: string, divisor: string]

export async function inTurns<System extends { readonly name: string }>(
  systems: readonly System[],
  { rounds, progress }: { readonly rounds: number; readonly progress: Progress },
  measure: (system: System) => Promise<Rows>,
): Promise<Turns> {
  const turns = new Map(systems.map(({ name }) => [name, [] as Rows[]]))
  for (let round = 1; round <= rounds; round += 1) {
    for (const system of orderForRound(systems, round)) {
      progress(`round ${round} of ${rounds}: ${system.name}`)
      turns.get(system.name)?.push(await measure(system))
    }
  }
  return turns
}

/**
 * Returns a table with a column for each system and, if `ratios` isn't empty, a second table with a column for each
 * ratio.
 */
export function turnTables(title: string, turns: Turns, ratios: readonly Ratio[]): readonly Table[] {
  const labels = [...new Set([...turns.values()].flat().flatMap((rows) => Object.keys(rows)))]
  const valuesOf = (name: string, label: string) => (turns.get(name) ?? []).map((rows) => rows[label] ?? Number.NaN)
  const ratiosOf = ([dividend, divisor]: Ratio, label: string) =>
    valuesOf(dividend, label).map((value, round) => value / (valuesOf(divisor, label)[round] ?? Number.NaN))
  const names = [...turns.keys()]
  const figures = {
    title: `${title}: median (lowest..highest)`,
    columns: ['', ...names],
    rows: labels.map((label) => [label, ...names.map((name) => spreadText(valuesOf(name, label)))]),
  }
  const compared = {
    title: `${title}: ratios within a round`,
    columns: ['', ...ratios.map((ratio) => ratio.join(' / '))],
    rows: labels.map((label) => [label, ...ratios.map((ratio) => spreadText(ratiosOf(ratio, label)))]),
  }
  return ratios.length === 0 ? [figures] : [figures, compared]
}

function spreadText(values: readonly number[]): string {
  if (!values.every(Number.isFinite)) return '–'
  const [middle, lowest, highest] = spreadCells(values).map(cellText)
  return `${middle} (${lowest}..${highest})`
}
