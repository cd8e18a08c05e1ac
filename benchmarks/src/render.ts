// Publishes the reports in a directory: stores them beside a page, and renders their tables between two markers on that
// page. Each table that defines a chart gets an SVG.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { chartOf } from './report/chart.js'
import { UsageError } from './base/command-line.js'
import { BENCHMARKS, type OptionsOf } from './scenarios/options.js'
import { fileOfRun, type Published, publishedPartOf, readPublished, writePublished } from './report/published.js'
import { type Table, tableLines, describeConditions } from './report/report.js'

const BEGIN = '<!-- results: npm run bench -- render -->'
const END = '<!-- end of results -->'

/** Reports of commands other than `npm run bench -- NAME`. */
const OTHERS: Readonly<Record<string, string>> = {
  store: 'npm run bench:store',
  peers: 'npm run bench:peers',
  'peers-level': 'npm run bench:peers -- --level',
}
/** All reports, in the order of the page. */
const NAMES = [...Object.keys(OTHERS), ...Object.keys(BENCHMARKS)].filter((name) => name !== 'targets')

/**
 * Renders the results and returns the files written. With `sections`, only those benchmarks are replaced, and the page
 * keeps its other results.
 * @throws UsageError if there are no results, or the page has no markers
 */
export function renderResults({ directory, page, sections }: OptionsOf<'render'>): readonly string[] {
  const fileOf = (name: string) => fileOfRun(directory, name, 1)
  const names = sections.length > 0 ? sections : NAMES.filter((name) => existsSync(fileOf(name)))
  const missing = names.find((name) => !NAMES.includes(name) || !existsSync(fileOf(name)))
  if (names.length === 0 || missing !== undefined) {
    throw new UsageError(
      `there are no results${missing ? ` of '${missing}'` : ''} in ${directory}: run a benchmark first`,
    )
  }
  const before = readFileSync(page, 'utf8')
  const folder = page.replace(/\.md$/, '')
  const resultsFile = `${folder}.jsonl`
  const kept = sections.length > 0 ? readPublished(resultsFile) : []
  const reports = NAMES.flatMap((name) => {
    if (!names.includes(name)) return kept.filter(({ benchmark }) => benchmark === name)
    return [publishedPartOf(directory, name)]
  })
  const { text, charts } = renderPage(before, reports, basename(folder))
  writeFileSync(page, text)
  writePublished(resultsFile, reports)
  if (charts.size > 0) mkdirSync(folder, { recursive: true })
  for (const [file, svg] of charts) writeFileSync(join(dirname(page), file), svg)
  return [page, resultsFile, ...[...charts.keys()].map((file) => join(dirname(page), file))]
}

/**
 * Returns the page with the reports between its markers, and its charts by their paths relative to the page.
 * @throws UsageError if the page has no markers
 */
export function renderPage(
  page: string,
  reports: readonly Published[],
  chartFolder: string,
): { readonly text: string; readonly charts: ReadonlyMap<string, string> } {
  const charts = new Map<string, string>()
  const columns = ['', 'target', 'figure', 'floor', 'goal', 'measured by']
  const targets = tableLines({ title: 'Figures, floors and goals', columns, rows: reports.flatMap(targetRows) })
  const details = reports.flatMap((report) => reportLines(report, chartFolder, charts))
  return { text: replaceResults(page, ['## Targets', ...targets, '## Measurements', ...details].join('\n')), charts }
}

/** Returns a report's rows in the table of performance targets. */
function targetRows({ benchmark, targets = [] }: Published): Table['rows'] {
  return targets.map(({ name, figure, floor, goal, verdict }) => {
    return [verdict, name, figure, floor, goal, commandOf(benchmark)]
  })
}

function commandOf(benchmark: string): string {
  return `\`${OTHERS[benchmark] ?? `npm run bench -- ${benchmark}`}\``
}

/** Returns the page with `text` between its markers. @throws UsageError if the markers are missing */
export function replaceResults(page: string, text: string): string {
  const begin = page.indexOf(BEGIN)
  const end = page.indexOf(END)
  if (begin < 0 || end < begin) throw new UsageError(`the page has no '${BEGIN}' with '${END}' after it`)
  return `${page.slice(0, begin + BEGIN.length)}\n\n${text.trim()}\n\n${page.slice(end)}`
}

/** Renders a report as a page section. Its charts are added to `charts`, keyed by their paths relative to the page. */
export function reportLines(report: Published, folder: string, charts: Map<string, string>): readonly string[] {
  const { benchmark, conditions, notes, tables } = report
  const lines = ['', `### ${benchmark}`, '', `${commandOf(benchmark)}  `, describeConditions(conditions)]
  lines.push(...notes.map((note) => `${note}  `))
  const summarized = tables.filter(({ shownIn }) => shownIn === 'summary').map(({ title }) => title)
  if (summarized.length > 0) lines.push(`Summarized above or in the manual: ${summarized.join('; ')}.`)
  for (const [position, table] of tables.entries()) {
    if (table.shownIn !== undefined) continue
    lines.push(...tableLines(table))
    const svg = chartOf(table)
    if (svg === null) continue
    const file = `${folder}/${benchmark}${position === 0 ? '' : `-${position + 1}`}.svg`
    charts.set(file, svg)
    lines.push(`![${table.title}: ${table.chart?.y ?? ''} by ${table.chart?.x ?? ''}](${file})`, '')
  }
  return lines
}
