// Formats the results of the seeded-bug hunts as a table, for the terminal and in Markdown: for each bug, how many
// seeds it took and which checks found it.
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { SearchResult } from './search-plan.js'
import { BUGS } from '../bugs/index.js'

/** The combined results of all hunts for one bug. */
interface BugRow {
  readonly bug: string
  /** Whether every hunt ended with a violation. */
  readonly isFound: boolean
  /** Number of seeds that each successful hunt needed, ascending. */
  readonly seeds: readonly number[]
  /** The checks that found the bug, most frequent first. */
  readonly checks: readonly Check[]
}

/** Markers around the generated table in a file. The rest of the file is left unchanged. */
export const TABLE_BEGIN = '<!-- begin: npm run bugs -->'
export const TABLE_END = '<!-- end: npm run bugs -->'
/** A file that has this marker instead of `TABLE_BEGIN` gets only the summary line. */
const SUMMARY_BEGIN = '<!-- begin: summary of npm run bugs -->'

/** Returns a row for each bug, in the given order. */
export function rowsOf(bugs: readonly string[], results: readonly SearchResult[]): readonly BugRow[] {
  return bugs.map((bug) => {
    const own = results.filter((result) => result.bug === bug)
    const seeds = own.flatMap((result) => (result.seeds === null ? [] : [result.seeds]))
    const counts = new Map<Check, number>()
    for (const { check } of own) if (check !== null) counts.set(check, (counts.get(check) ?? 0) + 1)
    const checks = [...counts].sort(([, one], [, other]) => other - one).map(([check]) => check)
    return { bug, isFound: seeds.length === own.length, seeds: seeds.sort((one, other) => one - other), checks }
  })
}

/** The last line of `npm run bugs`. */
export function summaryLine(rows: readonly BugRow[]): string {
  const found = rows.filter(({ isFound }) => isFound).length
  return `bugs=${rows.length} found=${found} worstSeeds=${worstOf(rows.flatMap(({ seeds }) => seeds))}`
}

export function textTable(rows: readonly BugRow[]): string {
  const cells = rows.map((row) => [
    row.bug,
    hazardOf(row),
    row.isFound ? 'yes' : 'NO',
    profileOf(row),
    seedsText(row),
    row.checks.join(', '),
  ])
  const header = ['bug', 'hazard', 'found', 'profile', 'seeds', 'by check']
  const widths = header.map((name, at) => Math.max(name.length, ...cells.map((row) => row[at]?.length ?? 0)))
  const line = (row: readonly string[]): string => row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join('  ')
  const lines = cells.map((row, at) => `${line(row)}  ${BUGS[rows[at]?.bug ?? '']?.description ?? ''}`)
  return [`${line(header)}  what is done wrong`, ...lines].join('\n')
}

/** Returns the Markdown table, below a line that sums it up and says how it was measured. */
export function markdownTable(rows: readonly BugRow[], origin: string): string {
  const lines = rows.map((row) => {
    const { bug, isFound, seeds, checks } = row
    const [median, worst] = isFound ? [medianOf(seeds), worstOf(seeds)] : ['not found', 'not found']
    const description = BUGS[bug]?.description ?? ''
    return `| \`${bug}\` | ${description} | ${hazardOf(row)} | ${profileOf(row)} | ${median} | ${worst} | ${checks.join(', ')} |`
  })
  const all = rows.flatMap(({ seeds }) => seeds)
  const found = rows.filter(({ isFound }) => isFound).length
  return [
    `Found ${found} of ${rows.length} bugs. The median hunt took ${medianOf(all)} seeds, the longest ${worstOf(all)}. ${origin}`,
    '',
    '| bug | what is done wrong | hazard | profile | median seeds | worst | found by |',
    '|---|---|---|---|---:|---:|---|',
    ...lines,
  ].join('\n')
}

/** Returns `text` with the table between its markers replaced, or null if it has no markers. */
export function withTable(text: string, table: string): string | null {
  const marker = text.includes(SUMMARY_BEGIN) ? SUMMARY_BEGIN : TABLE_BEGIN
  const begin = text.indexOf(marker)
  const end = text.indexOf(TABLE_END)
  if (begin === -1 || end < begin) return null
  const [summary = ''] = table.split('\n')
  const content = marker === SUMMARY_BEGIN ? summary : table
  return `${text.slice(0, begin + marker.length)}\n${content}\n${text.slice(end)}`
}

/** Returns the median; for an even count, the lower of the two middle values. */
function medianOf(sorted: readonly number[]): number {
  const rising = [...sorted].sort((one, other) => one - other)
  return rising[(rising.length - 1) >> 1] ?? 0
}

function worstOf(numbers: readonly number[]): number {
  return Math.max(0, ...numbers)
}

function profileOf({ bug }: BugRow): string {
  return BUGS[bug]?.profile ?? 'default'
}

function hazardOf({ bug }: BugRow): string {
  return BUGS[bug]?.hazard ?? ''
}

function seedsText({ seeds }: BugRow): string {
  if (seeds.length === 0) return '-'
  return seeds.length === 1 ? String(seeds[0]) : `${medianOf(seeds)} (worst ${worstOf(seeds)})`
}
