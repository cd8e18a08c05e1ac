// The published results: one line of JSON for each benchmark. All pages of figures are generated from this file, so a
// run can replace one benchmark and keep the others. Profiles and options, which name local paths, aren't published.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { Report } from './report.js'

export type Published = Omit<Report, 'options' | 'figures'>

const SIGNIFICANT_DIGITS = 7

export function publishedPartOf({ benchmark, conditions, notes, tables, targets = [] }: Report): Published {
  return {
    benchmark,
    conditions,
    notes,
    tables: tables.filter(({ shownIn }) => shownIn !== 'run'),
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
