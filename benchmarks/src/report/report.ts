// The result of a benchmark: conditions, tables, and its main figures. All benchmarks use this shape, so
// printing, storage and documentation rendering are shared.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Conditions } from './conditions.js'
import type { TargetResult } from './targets.js'

export interface Report {
  readonly benchmark: string
  readonly conditions: Conditions
  /** The effective options, including defaults. */
  readonly options: object
  /** Notes needed to interpret the tables. */
  readonly notes: readonly string[]
  readonly tables: readonly Table[]
  /** The main results, by name. */
  readonly figures: Readonly<Record<string, number>>
  /** The benchmark's targets, with their verdicts. */
  readonly targets?: readonly TargetResult[]
}

export interface Table {
  readonly title: string
  readonly columns: readonly string[]
  readonly rows: readonly (readonly Cell[])[]
  readonly chart?: Chart | undefined
  /**
   * Keeps the table off the page of measurements. `summary`: scripts/readme-figures.mjs summarizes its figures instead.
   * `run`: it is only in the output of a run, like every profile.
   */
  readonly shownIn?: 'summary' | 'run'
}

export type Cell = string | number

/** A chart definition. Each field refers to table columns by name. */
export interface Chart {
  readonly x: string
  readonly y: string
  /** There is a line for each combination of values in these columns. */
  readonly series: readonly string[]
}

/** Writes a JSON file, creating its directory if necessary. */
export function writeJson(file: string, value: unknown): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`)
}

/** Formats a report's conditions, notes and tables as Markdown. */
export function markdown(report: Report): string {
  const notes = report.notes.map((note) => `${note}  `)
  return [describeConditions(report.conditions), ...notes, ...report.tables.flatMap(tableLines)].join('\n').trimEnd()
}

/** Lists figures that are ratios of other tables' cells. */
export function ratiosTable(figures: Report['figures']): Table {
  return { title: 'Ratios ("a-in-b" is a ÷ b)', columns: ['figure', 'ratio'], rows: Object.entries(figures) }
}

export function tableLines({ title, columns, rows }: Table): readonly string[] {
  return ['', `**${title}**`, '', ...aligned([columns, ...rows.map((row) => row.map(cellText))]), '']
}

/** Describes the environment: machine, Node version, commit, date, background load and baseline latencies. */
export function describeConditions({ machine, node, commit, date, busyRatio, bareUs }: Conditions): string {
  const busy = busyRatio > 0.1 ? `; other programs used ${Math.round(busyRatio * 100)} % of the CPU at the start` : ''
  const first = `${machine}; Node ${node}; commit ${commit}; ${date}${busy}  `
  if (bareUs === undefined) return first
  const [write, trip, call] = [bareUs.durableWrite, bareUs.roundTrip, bareUs.systemCall].map(cellText)
  return `${first}\nA durable write (A) takes ${write} µs here, a round trip over loopback (R) ${trip} µs, a system call (S) ${call} µs.  `
}

/**
 * Formats a cell. Numbers below 100 get three significant digits, since the measurements are no more precise; larger
 * ones become integers.
 */
export function cellText(cell: Cell): string {
  if (typeof cell === 'string') return cell
  if (!Number.isFinite(cell)) return '–'
  return Math.abs(cell) >= 100 ? Math.round(cell).toLocaleString('en') : String(Number(cell.toPrecision(3)))
}

function aligned(cells: readonly (readonly string[])[]): readonly string[] {
  const [head = [], ...body] = cells
  const widths = head.map((_, column) => Math.max(3, ...cells.map((row) => row[column]?.length ?? 0)))
  const line = (row: readonly string[]) =>
    `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`
  return [line(head), `|${widths.map((width) => '-'.repeat(width + 2)).join('|')}|`, ...body.map(line)]
}
