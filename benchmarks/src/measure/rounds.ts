// Helpers shared by all benchmarks. Variants are interleaved, in reverse order every other round, so that machine drift
// affects them equally. The median, spread and failures over the rounds become table rows.
import type { Load } from './load.js'
import type { Figures, Reasons } from '../report/library-targets.js'
import type { Cell, Chart, Table } from '../report/report.js'
import { type Measured, median, summarize } from './samples.js'

export type Progress = (line: string) => void

/** The results of a benchmark. */
export interface Result {
  readonly notes: readonly string[]
  readonly tables: readonly Table[]
  readonly figures?: Figures
  readonly reasons?: Reasons
}

/** Returns the variants in the order for this round, which is reversed every other round. */
export function orderForRound<T>(variants: readonly T[], round: number): readonly T[] {
  return round % 2 === 1 ? variants : variants.toReversed()
}

const LOAD_COLUMNS = ['operations/s', 'p50 µs', 'p99 µs', 'lowest..highest operations/s', 'failed']

/** Collects the load results of all rounds, by variant. */
export class Loads {
  readonly #title: string
  readonly #columns: readonly string[]
  readonly #chart: Chart | undefined
  readonly #variants = new Map<string, { readonly cells: readonly Cell[]; readonly loads: Load[] }>()

  /** @param columns - the columns that identify a variant */
  constructor(title: string, columns: readonly string[], chart?: Chart) {
    this.#title = title
    this.#columns = columns
    this.#chart = chart
  }

  add(cells: readonly Cell[], load: Load): void {
    const key = JSON.stringify(cells)
    const variant = this.#variants.get(key) ?? { cells, loads: [] }
    variant.loads.push(load)
    this.#variants.set(key, variant)
  }

  of(...cells: readonly Cell[]): readonly Load[] {
    return this.#variants.get(JSON.stringify(cells))?.loads ?? []
  }

  /** Returns a table with a row per variant, in the order of the first round. */
  table(): Table {
    const rows = [...this.#variants.values()].map(({ cells, loads }) => {
      const failed = loads.reduce((sum, load) => sum + load.failed, 0)
      return [...cells, ...summaryCells(loads), failed]
    })
    return { title: this.#title, columns: [...this.#columns, ...LOAD_COLUMNS], rows, chart: this.#chart }
  }
}

/** Returns table cells for throughput, p50, p99 and the range of throughput over the rounds. */
export function summaryCells(rounds: readonly Measured[]): readonly Cell[] {
  const { perSecond, p50Us, p99Us, spread } = summarize(rounds)
  return [perSecond, p50Us, p99Us, rangeCell(spread)]
}

function rangeCell(values: readonly number[]): string {
  return `${Math.min(...values).toFixed(0)}..${Math.max(...values).toFixed(0)}`
}

/** Returns the median, minimum and maximum of a figure over the rounds. */
export function spreadCells(values: readonly number[]): readonly [median: number, lowest: number, highest: number] {
  return [median(values), Math.min(...values), Math.max(...values)]
}

/** Returns the median of the per-round ratios of two figures. */
export function medianRatio(values: readonly number[], against: readonly number[]): number {
  return median(values.map((value, round) => value / (against[round] ?? Number.NaN)))
}
