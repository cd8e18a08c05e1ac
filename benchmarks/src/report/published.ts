// The published results: one line of JSON for each benchmark. All pages of figures are generated from this file, so a
// run can replace one benchmark and keep the others. Profiles and options, which name local paths, aren't published.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Report } from './report.js'

export interface Published extends Omit<Report, 'options' | 'figures'> {
  /** The summary tables of each further run, in new processes, of the same commit. */
  readonly furtherRuns?: readonly Pick<Report, 'tables'>[]
}

/** The most runs of one benchmark that are published. */
export const MAX_RUNS = 3
const SIGNIFICANT_DIGITS = 7

/** Returns the file of a benchmark's report. Runs are counted from 1. */
export function fileOfRun(directory: string, benchmark: string, run: number): string {
  return join(directory, run === 1 ? `${benchmark}.json` : `${benchmark}.${run}.json`)
}

/** Reads the reports of a benchmark's runs, and returns what is published of them. */
export function publishedPartOf(directory: string, benchmark: string): Published {
  const read = (run: number) => JSON.parse(readFileSync(fileOfRun(directory, benchmark, run), 'utf8')) as Report
  const { conditions, notes, tables, targets = [] } = read(1)
  const furtherRuns = Array.from({ length: MAX_RUNS - 1 }, (_, at) => at + 2)
    .filter((run) => existsSync(fileOfRun(directory, benchmark, run)))
    .map(read)
    .filter((report) => report.conditions.commit === conditions.commit)
    .map((report) => ({ tables: report.tables.filter(({ shownIn }) => shownIn === 'summary') }))
  return {
    benchmark,
    conditions,
    notes,
    tables: tables.filter(({ shownIn }) => shownIn !== 'run'),
    ...(furtherRuns.length > 0 && { furtherRuns }),
    // A reason summarizes a profile.
    targets: targets.map((target) => ({ ...target, reason: null })),
  }
}

/** Returns no results if the file doesn't exist. */
export function readPublished(file: string): readonly Published[] {
  if (!existsSync(file)) return []
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
  return lines.map((line) => JSON.parse(line) as Published)
}

export function writePublished(file: string, reports: readonly Published[]): void {
  const round = (_key: string, value: unknown) =>
    typeof value === 'number' ? Number(value.toPrecision(SIGNIFICANT_DIGITS)) : value
  writeFileSync(file, reports.map((report) => `${JSON.stringify(report, round)}\n`).join(''))
}
