// Checks that PARITY.md is complete: every scenario in scenario-names.txt has one row, and every cited test exists.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { complaintAbout, parseNames, parseTable, type Verdict } from './parity-table.js'

const root = new URL('../../', import.meta.url)
const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8')
const rows = parseTable(read('PARITY.md'))
const names = parseNames(read('scenario-names.txt'))

describe('scenario parity', () => {
  it("PARITY.md, which maps other Raft libraries' test scenarios to our tests, has exactly one row per listed scenario, in the right group", () => {
    expect(names.length).toBeGreaterThan(500)
    expect(new Set(names).size).toBe(names.length)
    const found = rows.map(({ group, name }) => `${group}: ${name}`)
    expect(found.toSorted()).toEqual(names.toSorted())
  })

  it('every row of the scenario coverage table (PARITY.md) says what its scenario asserts and cites a test or a reason why it is not applicable', () => {
    const unsaid = rows.filter(({ asserts, verdict }) => asserts.trim() === '' || verdict.type === 'unreadable')
    expect(unsaid.map(({ name }) => name)).toEqual([])
  })

  it('every test cited in the scenario coverage table (PARITY.md) exists', () => {
    const complaints = rows.flatMap(({ name, verdict }) => {
      const found = verdict.type === 'tests' ? verdict.tests.map((test) => complaintAbout(test, name, root)) : []
      return found.filter((complaint) => complaint !== null).map((complaint) => `${name}: ${complaint}`)
    })
    expect(complaints).toEqual([])
  })
})

describe('the PARITY.md parser', () => {
  const verdictOf = (cell: string): Verdict | undefined =>
    parseTable(`## G\n| E | Name | asserts | ${cell} |`)[0]?.verdict

  it.each([
    ['not applicable: a reason', { type: 'notApplicable', reason: 'a reason' }],
    ['open', { type: 'unreadable' }],
    ['waits for: a feature', { type: 'unreadable' }],
    ['', { type: 'unreadable' }],
    ['not applicable:', { type: 'unreadable' }],
    ['a test without a file', { type: 'unreadable' }],
    ['`a.test.ts` one<br>and more', { type: 'unreadable' }],
  ])(
    'the parser of the scenario coverage table (PARITY.md) classifies the status cell "%s" correctly',
    (cell, verdict) => {
      expect(verdictOf(cell)).toEqual(verdict)
    },
  )

  it('the parser of the scenario coverage table (PARITY.md) reads several test citations from one cell, with their numbers of tests and names of cases', () => {
    const tests = [
      { file: 'a.ts', testCount: 1, caseName: 'one, and `another`' },
      { file: 'b.txt', testCount: 1, caseName: '' },
      { file: 'c.test.ts', testCount: 2, caseName: '' },
    ]
    expect(verdictOf('`a.ts` one, and `another`<br>`b.txt`<br>`c.test.ts` (2 tests)')).toEqual({ type: 'tests', tests })
  })

  it('"as above" in the scenario coverage table (PARITY.md) repeats the previous row, but only within a group', () => {
    const repeated = '| E | Second | asserts | as above |'
    const table = ['## G', '| E | First | asserts | `a.txt` |', repeated, '## H', repeated].join('\n')
    const cited = { type: 'tests', tests: [{ file: 'a.txt', testCount: 1, caseName: '' }] }
    expect(parseTable(table).map(({ verdict }) => verdict)).toEqual([cited, cited, { type: 'unreadable' }])
  })

  it.each([
    { file: 'test/scenarios/election.txt', caseName: '', complaint: null },
    {
      file: 'test/scenarios/no-such-story.txt',
      caseName: '',
      complaint: 'there is no test/scenarios/no-such-story.txt',
    },
    {
      file: 'test/scenarios/election.txt',
      caseName: 'x',
      complaint: 'test/scenarios/election.txt is cited with a title',
    },
    { file: 'test/paper/section-5.2.test.ts', caseName: '', complaint: null },
    {
      file: 'test/paper/section-5.1.test.ts',
      caseName: '',
      complaint: 'test/paper/section-5.1.test.ts has 0 tests below "// Parity: E LeaderCycle", not 1',
    },
    { file: 'src/testing/suites/log-store-cases.ts', caseName: 'close is idempotent', complaint: null },
    {
      file: 'src/testing/suites/log-store-cases.ts',
      caseName: 'close is',
      complaint: "src/testing/suites/log-store-cases.ts has no case 'close is'",
    },
  ])(
    'the check that tests cited in PARITY.md exist returns $complaint for $file and the case "$caseName" (null means no problem)',
    ({ complaint, ...reference }) => {
      expect(complaintAbout({ ...reference, testCount: 1 }, 'E LeaderCycle', root)).toBe(complaint)
    },
  )
})
