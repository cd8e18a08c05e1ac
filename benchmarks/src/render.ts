// Renders benchmark results into the documentation: the tables of every report in a directory go between two markers on
// a page, and each table that defines a chart gets an SVG.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { chartOf } from './report/chart.js'
import { UsageError } from './base/command-line.js'
import { BENCHMARKS, type OptionsOf } from './scenarios/options.js'
import { type Report, type Table, tableLines, describeConditions } from './report/report.js'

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

/** What the page shows of one benchmark: its rows in the table of targets, and its section. */
interface Part {
  readonly targets: Table['rows']
  readonly lines: readonly string[]
}

/**
 * Renders the results and returns the files written. With `sections`, only those benchmarks are replaced, and the page
 * keeps its other results.
 * @throws UsageError if there are no results, or the page has no markers
 */
export function renderResults({ directory, page, sections }: OptionsOf<'render'>): readonly string[] {
  const fileOf = (name: string) => join(directory, `${name}.json`)
  const names = sections.length > 0 ? sections : NAMES.filter((name) => existsSync(fileOf(name)))
  const missing = names.find((name) => !NAMES.includes(name) || !existsSync(fileOf(name)))
  if (names.length === 0 || missing !== undefined) {
    throw new UsageError(
      `there are no results${missing ? ` of '${missing}'` : ''} in ${directory}: run a benchmark first`,
    )
  }
  const before = readFileSync(page, 'utf8')
  const folder = page.replace(/\.md$/, '')
  const charts = new Map<string, string>()
  const parts = NAMES.flatMap((name): readonly Part[] => {
    if (!names.includes(name)) return sections.length > 0 ? [partOnPage(before, name)] : []
    const report = JSON.parse(readFileSync(fileOf(name), 'utf8')) as Report
    return [{ targets: targetRows(report), lines: reportLines(report, basename(folder), charts) }]
  })
  const columns = ['', 'target', 'figure', 'floor', 'goal', 'measured by', 'why not the goal']
  const targets = tableLines({
    title: 'Figures, floors and goals',
    columns,
    rows: parts.flatMap((part) => part.targets),
  })
  const text = [
    '## Against the targets',
    ...targets,
    '',
    '## What was measured',
    ...parts.flatMap(({ lines }) => lines),
  ]
  writeFileSync(page, replaceResults(before, text.join('\n')))
  if (charts.size > 0) mkdirSync(folder, { recursive: true })
  for (const [file, svg] of charts) writeFileSync(join(dirname(page), file), svg)
  return [page, ...[...charts.keys()].map((file) => join(dirname(page), file))]
}

/** Returns a report's rows in the table of performance targets, with a reason for each missed goal. */
function targetRows({ benchmark, targets = [] }: Report): Table['rows'] {
  return targets.map(({ name, figure, floor, goal, verdict, reason }) => {
    return [verdict, name, figure, floor, goal, commandOf(benchmark), reason ?? '']
  })
}

/** Reads back what the page shows of a benchmark, which may be nothing. */
function partOnPage(page: string, benchmark: string): Part {
  const [head = '', ...sections] = page.slice(page.indexOf(BEGIN), page.indexOf(END)).split(/^(?=### )/m)
  const rows = head.split('\n').map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  )
  const section = sections.find((text) => text.startsWith(`### ${benchmark}\n`))
  return {
    targets: rows.filter((cells) => cells.includes(commandOf(benchmark))),
    lines: section === undefined ? [] : ['', section.trimEnd(), ''],
  }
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
