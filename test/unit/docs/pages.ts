// The list of documentation pages, and helpers that locate text in them.
import { filesIn, read } from './references.js'

export const pages: readonly string[] = [
  'README.md',
  'CONTRIBUTING.md',
  'STYLE.md',
  'CHANGELOG.md',
  'UPGRADING.md',
  'SECURITY.md',
  'benchmarks/README.md',
  'benchmarks/measurements.md',
  'examples/README.md',
  'scripts/README.md',
  'scripts/compat/README.md',
  'src/core/README.md',
  'src/node/README.md',
  'src/stores/formats.md',
  'src/testing/README.md',
  'src/testing/linearizability/README.md',
  'src/testing/model-checker/README.md',
  'test/README.md',
  'test/failure-map.md',
  'test/hazards-map.md',
  'test/tools/README.md',
  'test/tools/checks.md',
  'test/tools/excuses.md',
  'test/tools/porcupine.md',
  'test/tools/seeded-bugs.md',
  'test/tools/simulator-checks.md',
  'test/tools/soak.md',
  'test/tools/trace-format.md',
  ...['atlas-kv', 'guides', 'leader-election', 'ledger', 'lock', 'shop', 'state-on-disk'].map(
    (name) => `examples/${name}/README.md`,
  ),
  ...['docs', 'examples/atlas-kv/docs'].flatMap((folder) => filesIn(folder, /\.md$/)),
]

/** The hand-written pages for users of the package, as opposed to contributors. */
export const userPages: readonly string[] = pages.filter(
  (page) => !/^(CONTRIBUTING|STYLE|benchmarks|scripts|src|test|docs\/reference\/api)\b/.test(page),
)

/** Returns the location of `part` as `page:line`, which editors and terminals can open. */
export function locationOf(page: string, part: string): string {
  const text = read(page)
  return `${page}:${text.slice(0, Math.max(0, text.indexOf(part))).split('\n').length}`
}

/** Splits a page at its headings, ignoring `#` lines inside code blocks. */
export function sectionsOf(page: string): readonly string[] {
  const hidden = read(page).replace(/^```[^]*?^```/gm, (block) => block.replaceAll(/^#/gm, '\u0000'))
  return hidden.split(/^(?=#{1,6} )/m).map((section) => section.replaceAll('\u0000', '#'))
}

/** The rows of a table without its header. A row is a list of cells. */
type Table = readonly (readonly string[])[]

/** Returns a page's tables. Tests find theirs by a name in it, so that headings and headers can be reworded. */
export function tablesOf(page: string): readonly Table[] {
  const tables = read(page).match(/^\|.*(?:\n\|.*)+/gm) ?? []
  return tables.map((table) => table.split('\n').slice(2).map(cellsOf))
}

/** Returns the page's first table that has `name` as code in the given column. */
export function tableWith(page: string, name: string, column = 0): Table {
  const table = tablesOf(page).find((rows) => rows.some((row) => namesIn(row[column]).includes(name)))
  if (table === undefined) throw new Error(`${page} has no table with \`${name}\` in column ${column + 1}`)
  return table
}

/** Returns the page's tables that cite test files, as one list of rows. */
export function rowsCitingTests(page: string): Table {
  return tablesOf(page)
    .filter((rows) => rows.some((row) => row.at(-1)?.includes('.test.ts`')))
    .flat()
}

/** Returns the backticked names in a text. */
export function namesIn(text = ''): readonly string[] {
  return Array.from(text.matchAll(/`([^`]+)`/g), ([, name = '']) => name)
}

/** Returns the numbers in a text. Those in KiB or MiB are converted to bytes. */
export function numbersIn(text = ''): readonly number[] {
  const found = text.matchAll(/(?<![\w.])(\d+(?:,\d{3})*(?:\.\d+)?)(?: ([KM])iB)?/g)
  return Array.from(found, ([, digits = '', prefix]) => {
    const factor = prefix === undefined ? 1 : 1024 ** (prefix === 'K' ? 1 : 2)
    return Number(digits.replaceAll(',', '')) * factor
  })
}

function cellsOf(row: string): readonly string[] {
  const cells = row.split(/(?<!\\)\|/).slice(1, -1)
  return cells.map((cell) => cell.trim())
}
