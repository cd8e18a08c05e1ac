// Parses PARITY.md into rows by group, each with the tests that it cites. The assertions are in parity.test.ts.
import { existsSync, readFileSync } from 'node:fs'

/** A test that a row cites: a path from the repository root, and the test title (empty for a script). */
interface TestReference {
  readonly file: string
  readonly name: string
}

export type Verdict =
  | { readonly type: 'tests'; readonly tests: readonly TestReference[] }
  | { readonly type: 'notApplicable'; readonly reason: string }
  | { readonly type: 'unreadable' }

interface ParityRow {
  readonly group: string
  /** Suite and scenario name, as listed in scenario-names.txt. */
  readonly name: string
  readonly asserts: string
  readonly verdict: Verdict
}

export function parseTable(markdown: string): readonly ParityRow[] {
  const rows: ParityRow[] = []
  let group = ''
  for (const line of markdown.split('\n')) {
    if (line.startsWith('## ')) group = line.slice(3)
    if (!line.startsWith('| ') || line.startsWith('| --- ') || line.startsWith('| suite ')) continue
    const [suite = '', scenario = '', asserts = '', ours = ''] = line.slice(2).split(/ \|(?: |$)/)
    const previous = rows.at(-1)
    const verdict = ours === 'as above' && previous?.group === group ? previous.verdict : verdictOf(ours)
    rows.push({ group, name: `${suite} ${scenario}`.replaceAll('\\*', '*'), asserts, verdict })
  }
  return rows
}

/** Returns the names in scenario-names.txt as `group: name`. */
export function parseNames(text: string): readonly string[] {
  const names: string[] = []
  let group = ''
  for (const line of text.split('\n')) {
    if (line.startsWith('# ')) group = line.slice(2)
    else if (line !== '') names.push(`${group}: ${line}`)
  }
  return names
}

function verdictOf(cell: string): Verdict {
  const reason = /^not applicable: (.+)$/.exec(cell)?.[1]
  if (reason !== undefined) return { type: 'notApplicable', reason }
  const parts = cell.split('<br>').map((part) => /^`([^`]+)`(?: (.+))?$/.exec(part))
  const tests = parts.map((part) => ({ file: part?.[1] ?? '', name: part?.[2] ?? '' }))
  return tests.every(({ file }) => file !== '') ? { type: 'tests', tests } : { type: 'unreadable' }
}

/** Returns an error message if the referenced file or the test with exactly that title doesn't exist, or else null. */
export function complaintAbout({ file, name }: TestReference, root: URL): string | null {
  const url = new URL(file, root)
  if (!existsSync(url)) return `there is no ${file}`
  if (/^test\/scenarios\/[\w-]+\.txt$/.test(file)) return name === '' ? null : `${file} is a script and has one story`
  return testNames(file, readFileSync(url, 'utf8')).has(name) ? null : `${file} has no test '${name}'`
}

/** Returns the titles in `it('…')`, `test('…')` and `test.each(…)('…')`, or the case names of a conformance suite. */
function testNames(file: string, source: string): ReadonlySet<string> {
  const isSuite = /^src\/testing\/suites\/[\w-]+-cases\.ts$/.test(file)
  const call = isSuite
    ? /\bname: (['"`])((?:\\.|(?!\1).)*)\1/g
    : /(?:\b(?:it|test)|\))\(\s*(['"`])((?:\\.|(?!\1).)*)\1/g
  return new Set([...source.matchAll(call)].map(([, , name = '']) => name.replaceAll(/\\(.)/g, '$1')))
}
