// The security policy guarantees only what is tested: each guarantee names test files that exist.
import { describe, expect, it } from 'vitest'
import { rowsCitingTests } from './pages.js'
import { brokenReferencesIn } from './references.js'

describe('security guarantees', () => {
  const rows = rowsCitingTests('SECURITY.md')

  it('every test that SECURITY.md cites as proof of a guarantee exists', () => {
    const checkName = (name: string) => `${name} is no file of tests`
    const complaints = rows.flatMap(([promise, proof = '']) =>
      brokenReferencesIn(proof, checkName).map((complaint) => `${promise}: ${complaint}`),
    )
    expect(complaints).toEqual([])
  })

  it('every guarantee in SECURITY.md names a test', () => {
    expect(rows).not.toEqual([])
    expect(rows.filter(([, proof = '']) => !proof.includes('.ts`'))).toEqual([])
  })

  it("the docs check for broken references reports a citation that copies a test's title", () => {
    const cell = '`unit/docs/failure-map.test.ts` "every failure"'
    expect(brokenReferencesIn(cell, () => null)).toEqual(['cite only the file of "every failure"'])
  })
})
