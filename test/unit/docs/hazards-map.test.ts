// Checks the hazards map against the code: every hazard has a row, and no row names a missing file, function or test.
// Reads sources as text, as links.test.ts does.
import { describe, expect, it } from 'vitest'
import { citationsIn, countTagged } from '../../support/test-tags.js'
import { brokenReferencesIn, declares, filesIn, isSimulatorName, read, sourceOf, textOf } from './references.js'

const PAGE = 'test/hazards-map.md'
/** Hazards are numbered consecutively from H1. Raise this when adding one. */
const LAST_HAZARD = 132

interface Row {
  readonly hazard: number
  /** Where the hazard is prevented: files, each followed by its relevant functions, methods or constants. */
  readonly prevention: string
  /** Test files, and names used by the simulator. */
  readonly proof: string
}

describe('hazards map', () => {
  const rows = rowsOf(read(PAGE))

  it("the documentation's table of known Raft hazards has exactly one row per hazard number, in ascending order", () => {
    const numbers = Array.from({ length: LAST_HAZARD }, (_, at) => at + 1)
    expect(rows.map(({ hazard }) => hazard)).toEqual(numbers)
  })

  it("the documentation's table of known Raft hazards refers only to files, functions and tests that exist", () => {
    expect(rows.flatMap(problemsOf)).toEqual([])
  })

  it("the documentation's table of known Raft hazards has a row for every hazard number cited in the sources or tests", {
    tags: 'slow',
  }, () => {
    const known = new Set(rows.map(({ hazard }) => `H${hazard}`))
    const files = ['src', 'test'].flatMap((folder) => filesIn(folder, /\.(ts|txt|md)$/))
    const named = files.flatMap((file) => [...read(file).matchAll(/\bH\d+\b/g)].map(([hazard]) => ({ file, hazard })))
    expect(named.length).toBeGreaterThan(500)
    expect(named.filter(({ hazard }) => !known.has(hazard))).toEqual([])
  })
})

describe('hazards map checker', () => {
  const complaints = (prevention: string, proof: string): readonly string[] => {
    return rowsOf(`| H1 a hazard | ${prevention} | ${proof} |`).flatMap(problemsOf)
  }

  it('the docs check for the table of Raft hazards accepts a row whose cited files, functions and tests all exist', () => {
    const proof = '`paper/section-5.2.test.ts`, all of `unit/core/quorum.test.ts`; seeded bug `two-votes-a-term`'
    expect(complaints('`core/rules.ts` `RULES`, `isUpToDate`; all of `core/`', proof)).toEqual([])
  })

  it.each([
    ['`core/no-such-file.ts`', '', 'H1: there is no core/no-such-file.ts'],
    ['`core/rules.ts` `isDownToDate`', '', 'H1: core/rules.ts declares no isDownToDate'],
    ['`core/election.ts` `resetElectionTimer`', '', 'H1: core/election.ts declares no resetElectionTimer'],
    ['`isUpToDate`', '', 'H1: no file stands before isUpToDate'],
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
    ...brokenReferencesIn(prevention, (name, file) => {
      if (file === null) return `no file stands before ${name}`
      return declares(textOf(file), name) ? null : `${file} declares no ${name}`
    }),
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
