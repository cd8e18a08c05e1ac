// Parses PARITY.md into rows by group, each with the tests that it cites. The assertions are in parity.test.ts.
import { existsSync, readFileSync } from 'node:fs'
import { type Citation, complaintAboutTag } from '../support/test-tags.js'

/** What a row cites, by a path from the repository root. */
interface TestReference extends Citation {
  /** The name of a conformance suite's case; empty for other files. */
  readonly caseName: string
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
  const parts = cell.split('<br>').map((part) => /^`([^`]+)`(?: \((\d+) tests\)| (.+))?$/.exec(part))
  const tests = parts.map((part) => ({
    file: part?.[1] ?? '',
    testCount: Number(part?.[2] ?? 1),
    caseName: part?.[3] ?? '',
  }))
  return tests.every(({ file }) => file !== '') ? { type: 'tests', tests } : { type: 'unreadable' }
}

/** Returns an error message if the referenced file or its tests of the scenario don't exist, or else null. */
export function complaintAbout(reference: TestReference, scenario: string, root: URL): string | null {
  const { file, caseName } = reference
  const url = new URL(file, root)
  if (!existsSync(url)) return `there is no ${file}`
  const source = readFileSync(url, 'utf8')
  if (/^src\/testing\/suites\/[\w-]+-cases\.ts$/.test(file)) {
    return caseNamesIn(source).includes(caseName) ? null : `${file} has no case '${caseName}'`
  }
  if (caseName !== '') return `${file} is cited with a title`
  if (/^test\/scenarios\/[\w-]+\.txt$/.test(file)) return null
  return complaintAboutTag(source, reference, { label: 'Parity', name: scenario })
}

function caseNamesIn(source: string): readonly string[] {
  const found = source.matchAll(/\bname: (['"`])((?:\\.|(?!\1).)*)\1/g)
  return Array.from(found, ([, , name = '']) => name.replaceAll(/\\(.)/g, '$1'))
}
