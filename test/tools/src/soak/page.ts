// The table on the results page of `npm run soak`: one row for each separately run share (part) of the soak test, and a
// total if there are several. Rows from other machines are kept even though their result files aren't present.
import { UsageError } from '../base/command-line.js'
import type { Part } from './part.js'

const BEGIN = '<!-- begin: npm run soak -->'
const END = '<!-- end: npm run soak -->'
const HEAD = [
  '| part | commit | runs | simulated hours | faults | operations | violations |',
  '|---:|---|---:|---:|---:|---:|---:|',
]
const LINE = /^\| (\d+) \| `(\w+)` \|((?: [\d,.]+ \|){5})$/
const MS_PER_HOUR = 3_600_000

/** A results page without any row. */
export const EMPTY_PAGE: string = `# Results of the soak test\n\n${BEGIN}\n${END}\n`

interface Line {
  readonly number: number
  readonly commit: string
  /** The figures in column order, starting with the run count. */
  readonly figures: readonly number[]
}

/**
 * Returns the page with a row for each of these parts, unless the existing row has more runs.
 * @throws UsageError, the same as `checkContinues`
 */
export function withParts(page: string, parts: readonly Part[]): string {
  const lines = new Map(linesOf(page).map((line) => [line.number, line]))
  for (const part of parts) {
    const known = lines.get(part.number)
    checkCommit(known, part)
    if (part.sums.runs > (known?.figures[0] ?? 0)) lines.set(part.number, lineOf(part))
  }
  const table = tableOf([...lines.values()].sort((one, other) => one.number - other.number))
  return `${page.slice(0, page.indexOf(BEGIN) + BEGIN.length)}\n${table}\n${page.slice(page.indexOf(END))}`
}

/** @throws UsageError if the page has already counted this part's next runs, or can't be parsed */
export function checkContinues(page: string, part: Part): void {
  const known = linesOf(page).find(({ number }) => number === part.number)
  checkCommit(known, part)
  const [runs = 0] = known?.figures ?? []
  if (runs <= part.sums.runs) return
  throw new UsageError(
    `the page has ${runs} runs of part ${part.number}, and this machine ${part.sums.runs}: copy its file here, or take another --part`,
  )
}

/** Returns the command's final summary line. */
export function summaryOf(part: Part): string {
  const { runs, followUps, simulatedMs, faults, operations, violations } = part.sums
  return (
    `part=${part.number} commit=${part.commit} runs=${runs} followUps=${followUps} buckets=${Object.keys(part.reached).length} ` +
    `simulatedHours=${(simulatedMs / MS_PER_HOUR).toFixed(2)} faults=${faults} operations=${operations} violations=${violations}`
  )
}

/**
 * Rejects a part that the page lists under another commit. The same seeds give mostly the same runs on two commits, and
 * must not be counted twice.
 */
function checkCommit(known: Line | undefined, { number, commit }: Part): void {
  if (known === undefined || known.commit === commit) return
  throw new UsageError(
    `the page has part ${number} for commit ${known.commit}, not ${commit}: remove its file if there is one, and take another --part`,
  )
}

function linesOf(page: string): readonly Line[] {
  const begin = page.indexOf(BEGIN)
  const end = page.indexOf(END)
  if (begin === -1 || end < begin) throw new UsageError(`the page has no lines ${BEGIN} and ${END} to write between`)
  const rows = page.slice(begin, end).split(/\r?\n/)
  return rows
    .filter((row) => /^\| *\d/.test(row))
    .map((row) => {
      const [, number, commit, cells] = LINE.exec(row) ?? []
      if (commit === undefined || cells === undefined) throw new UsageError(`restore this line of the page: ${row}`)
      return { number: Number(number), commit, figures: cells.replaceAll(',', '').split('|').slice(0, -1).map(Number) }
    })
}

function lineOf({ number, commit, sums }: Part): Line {
  const hours = Math.floor((10 * sums.simulatedMs) / MS_PER_HOUR) / 10
  return { number, commit, figures: [sums.runs, hours, sums.faults, sums.operations, sums.violations] }
}

function tableOf(lines: readonly Line[]): string {
  const [first] = lines
  if (first === undefined) return 'No part has been recorded.'
  const sums = first.figures.map((_, at) => lines.reduce((sum, { figures }) => sum + (figures[at] ?? 0), 0))
  const row = (names: string, figures: readonly number[]): string =>
    `| ${names} | ${figures.map((figure) => figure.toLocaleString('en-US', { maximumFractionDigits: 1 })).join(' | ')} |`
  return [
    ...HEAD,
    ...lines.map(({ number, commit, figures }) => row(`${number} | \`${commit}\``, figures)),
    ...(lines.length > 1 ? [row('all |', sums)] : []),
  ].join('\n')
}
