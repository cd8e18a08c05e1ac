// Renders benchmark results into the documentation: the tables of every report in a directory go between two markers on
// a page, and each table that defines a chart gets an SVG.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { chartOf } from './report/chart.js'
import { UsageError } from './base/command-line.js'
import { BENCHMARKS, type OptionsOf } from './questions/options.js'
import { type Report, tableLines, describeConditions } from './report/report.js'

const BEGIN = '<!-- results: npm run bench -- render -->'
const END = '<!-- end of results -->'

/** Reports of commands other than `npm run bench -- NAME`. */
const OTHERS: Readonly<Record<string, string>> = {
  store: 'npm run bench:store',
  peers: 'npm run bench:peers',
  'peers-level': 'npm run bench:peers -- --level',
}

/**
 * Renders the results and returns the files written.
 * @throws UsageError if there are no results, or the page has no markers
 */
export function renderResults({ directory, page }: OptionsOf<'render'>): readonly string[] {
  const reports = [...Object.keys(OTHERS), ...Object.keys(BENCHMARKS)].flatMap((name) => {
    const file = join(directory, `${name}.json`)
    return name === 'targets' || !existsSync(file) ? [] : [JSON.parse(readFileSync(file, 'utf8')) as Report]
  })
  if (reports.length === 0) throw new UsageError(`there are no results in ${directory}: run a benchmark first`)
  const folder = page.replace(/\.md$/, '')
  const charts = new Map<string, string>()
  const measured = reports.flatMap((report) => reportLines(report, basename(folder), charts))
  const text = [...targetLines(reports), '', '## What was measured', ...measured].join('\n')
  writeFileSync(page, replaceResults(readFileSync(page, 'utf8'), text))
  if (charts.size > 0) mkdirSync(folder, { recursive: true })
  for (const [file, svg] of charts) writeFileSync(join(dirname(page), file), svg)
  return [page, ...[...charts.keys()].map((file) => join(dirname(page), file))]
}

/** Returns the table of performance targets, with a reason for each missed goal. */
export function targetLines(reports: readonly Report[]): readonly string[] {
  const rows = reports.flatMap(({ benchmark, targets = [] }) =>
    targets.map(({ name, figure, floor, goal, verdict, reason }) => {
      return [verdict, name, figure, floor, goal, commandOf(benchmark), reason ?? '']
    }),
  )
  const columns = ['', 'target', 'figure', 'floor', 'goal', 'measured by', 'why not the goal']
  return ['## Against the targets', ...tableLines({ title: 'Figures, floors and goals', columns, rows })]
}

function commandOf(benchmark: string): string {
  return `\`${OTHERS[benchmark] ?? `npm run bench -- ${benchmark}`}\``
}

/** Returns the page with `text` between its markers. @throws UsageError if the markers are missing */
export function replaceResults(page: string, text: string): string {
  const [begin, end] = [page.indexOf(BEGIN), page.indexOf(END)]
  if (begin < 0 || end < begin) throw new UsageError(`the page has no '${BEGIN}' with '${END}' after it`)
  return `${page.slice(0, begin + BEGIN.length)}\n\n${text.trim()}\n\n${page.slice(end)}`
}

/** Renders a report as a page section. Its charts are added to `charts`, keyed by their paths relative to the page. */
export function reportLines(report: Report, folder: string, charts: Map<string, string>): readonly string[] {
  const { benchmark, conditions, notes, tables } = report
  const lines = ['', `### ${benchmark}`, '', `${commandOf(benchmark)}  `, describeConditions(conditions)]
  lines.push(...notes.map((note) => `${note}  `))
  for (const [position, table] of tables.entries()) {
    lines.push(...tableLines(table))
    const svg = chartOf(table)
    if (svg === null) continue
    const file = `${folder}/${benchmark}${position === 0 ? '' : `-${position + 1}`}.svg`
    charts.set(file, svg)
    lines.push(`![${table.title}: ${table.chart?.y ?? ''} by ${table.chart?.x ?? ''}](${file})`, '')
  }
  return lines
}
