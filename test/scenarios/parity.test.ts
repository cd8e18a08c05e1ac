// Checks that every scenario in scenario-names.txt has a test, or a reason in PARITY.md why it doesn't apply.
import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { pathsBelow } from '../support/paths.js'
import { taggedNames } from '../support/test-tags.js'

interface Scenario {
  readonly name: string
  /** The indented lines below the name: a golden script's path, or a conformance case as `PATH: NAME`. */
  readonly citations: readonly string[]
}

const TEST_FOLDERS = ['test', 'examples/atlas-kv/test']

const root = new URL('../../', import.meta.url)
const read = (path: string): string => readFileSync(new URL(path, root), 'utf8')

const scenarios = scenariosIn(read('test/scenarios/scenario-names.txt'))
const names = scenarios.map(({ name }) => name)
const tagged = TEST_FOLDERS.flatMap(testFilesIn).flatMap((file) => taggedNames(read(file), 'Parity'))
const different = namesInSection('Different behaviour')
const excluded = namesInSection('Not applicable')

describe("the scenarios of other Raft projects' suites", () => {
  it('the list has more than 500 scenarios, each once', () => {
    expect(names.length).toBeGreaterThan(500)
    expect(new Set(names).size).toBe(names.length)
  })

  it('the scenarios without a test are exactly those that PARITY.md gives a reason for', () => {
    const untested = scenarios.filter(({ name, citations }) => citations.length === 0 && !tagged.includes(name))
    expect(untested.map(({ name }) => name).toSorted()).toEqual(excluded.toSorted())
  })

  it('every Parity tag and every note on a difference names a listed scenario', () => {
    expect([...tagged, ...different].filter((name) => !names.includes(name))).toEqual([])
  })

  it('every golden script and conformance case that the list cites exists', () => {
    const citations = scenarios.flatMap((scenario) => scenario.citations)
    expect(citations.filter((citation) => !isTest(citation))).toEqual([])
  })

  it.each([
    ['test/scenarios/election.txt', true],
    ['test/scenarios/no-such-story.txt', false],
    ['test/paper/section-5.2.test.ts', false],
    ['src/testing/suites/log-store-cases.ts: close is idempotent', true],
    ['src/testing/suites/log-store-cases.ts: close is', false],
  ])('whether the citation "%s" counts as a test is %s', (citation, counts) => {
    expect(isTest(citation)).toBe(counts)
  })
})

function scenariosIn(list: string): readonly Scenario[] {
  return Array.from(list.matchAll(/^([^#\s].*)((?:\n {2}.+)*)/gm), ([, name = '', indented = '']) => ({
    name,
    citations: indented.split('\n  ').slice(1),
  }))
}

function testFilesIn(folder: string): readonly string[] {
  return pathsBelow(new URL(folder, root))
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => `${folder}/${path}`)
}

/** Returns the names in the first column of a table of PARITY.md. A row with an empty cell doesn't count. */
function namesInSection(heading: string): readonly string[] {
  const section = read('test/scenarios/PARITY.md')
    .split(/^## /m)
    .find((text) => text.startsWith(`${heading}\n`))
  if (section === undefined) throw new Error(`PARITY.md has no section '${heading}'`)
  const rows = [...section.matchAll(/^\| `([^|]+)` \| [^|]+ \| [^|]+ \|$/gm)]
  return rows.flatMap(([, cell = '']) => cell.split('`, `'))
}

function isTest(citation: string): boolean {
  if (/^test\/scenarios\/[\w-]+\.txt$/.test(citation)) return existsSync(new URL(citation, root))
  const [, file, caseName = ''] = /^(src\/testing\/suites\/[\w-]+-cases\.ts): (.+)$/.exec(citation) ?? []
  return file !== undefined && caseNamesIn(read(file)).includes(caseName)
}

function caseNamesIn(source: string): readonly string[] {
  const found = source.matchAll(/\bname: (['"`])((?:\\.|(?!\1).)*)\1/g)
  return Array.from(found, ([, , name = '']) => name.replaceAll(/\\(.)/g, '$1'))
}
