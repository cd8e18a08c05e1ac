// Checks the hazards map against the code: every hazard has a row, and no row names a missing file or test.
// Reads sources as text, as links.test.ts does.
import { describe, expect, it } from 'vitest'
import { citationsIn, countTagged } from '../../support/test-tags.js'
import { brokenReferencesIn, filesIn, isSimulatorName, read, sourceOf, textOf } from './references.js'

const PAGE = 'test/hazards-map.md'

interface Row {
  readonly hazard: number
  /** The files that prevent the hazard. Names in them aren't cited, so that they can be changed freely. */
  readonly prevention: string
  /** Test files, and names used by the simulator. */
  readonly proof: string
}

describe('hazards map', () => {
  const rows = rowsOf(read(PAGE))

  it("the documentation's table of known Raft hazards has exactly one row per hazard number, in ascending order", () => {
    expect(rows).not.toEqual([])
    expect(rows.map(({ hazard }) => hazard)).toEqual(rows.map((_, at) => at + 1))
  })

  it("the documentation's table of known Raft hazards refers only to files and tests that exist", () => {
    expect(rows.flatMap(problemsOf)).toEqual([])
  })

  it("the documentation's table of known Raft hazards has a row for every hazard number cited in the sources or tests", {
    tags: 'slow',
  }, () => {
    const known = new Set(rows.map(({ hazard }) => `H${hazard}`))
    const files = ['src', 'test'].flatMap((folder) => filesIn(folder, /\.(ts|txt|md)$/))
    const named = files.flatMap((file) => [...read(file).matchAll(/\bH\d+\b/g)].map(([hazard]) => ({ file, hazard })))
    expect(named).not.toEqual([])
    expect(named.filter(({ hazard }) => !known.has(hazard))).toEqual([])
  })
})

describe('hazards map checker', () => {
  const complaints = (prevention: string, proof: string): readonly string[] => {
    return rowsOf(`| H1 a hazard | ${prevention} | ${proof} |`).flatMap(problemsOf)
  }

  it('the docs check for the table of Raft hazards accepts a row whose cited files and tests all exist', () => {
    const proof = '`paper/section-5.2.test.ts`, all of `unit/core/quorum.test.ts`; seeded bug `two-votes-a-term`'
    expect(complaints('`core/rules.ts`; all of `core/`', proof)).toEqual([])
  })

  it.each([
    ['`core/no-such-file.ts`', '', 'H1: there is no core/no-such-file.ts'],
    ['`core/rules.ts` `isUpToDate`', '', 'H1: cite only the file of isUpToDate'],
    ['', '`unit/core/quorum.test.ts`', 'H1: unit/core/quorum.test.ts has 0 tests of this hazard, not 1'],
    ['', '`paper/section-5.2.test.ts` (9 tests)', 'H1: paper/section-5.2.test.ts has 1 tests of this hazard, not 9'],
    ['', '"a title"', 'H1: cite only the file of "a title"'],
    ['', 'seeded bug `no-such-bug`', 'H1: the simulator knows no no-such-bug'],
  ])(
    'the docs check for the table of Raft hazards reports a row that cites code or a test that cannot be found: %s%s',
    (prevention, proof, complaint) => {
      expect(complaints(prevention, proof)).toEqual([complaint])
    },
  )
})

function rowsOf(page: string): readonly Row[] {
  return [...page.matchAll(/^\| H(\d+) [^|]+ \|([^|]*)\|([^|]*)\|$/gm)].map(
    ([, hazard, prevention = '', proof = '']) => {
      return { hazard: Number(hazard), prevention, proof }
    },
  )
}

function problemsOf({ hazard, prevention, proof }: Row): readonly string[] {
  const found = [
    ...brokenReferencesIn(prevention, (name) => `cite only the file of ${name}`),
    ...brokenReferencesIn(proof, (name) => (isSimulatorName(name) ? null : `the simulator knows no ${name}`)),
    ...missingTestsOf(`H${hazard}`, proof),
  ]
  return found.map((complaint) => `H${hazard}: ${complaint}`)
}

/** A test names its hazard in its title or in a tag. A file that is cited as a whole needs neither. */
function missingTestsOf(name: string, proof: string): readonly string[] {
  return citationsIn(proof.replaceAll(/all of `[^`]+`/g, '')).flatMap(({ file, testCount }) => {
    const titles = textOf(file).match(new RegExp(`\\b${name}\\b`, 'g')) ?? []
    const found = titles.length + countTagged(sourceOf(file), { label: 'Hazard', name })
    return found >= testCount ? [] : [`${file} has ${found} tests of this hazard, not ${testCount}`]
  })
}
