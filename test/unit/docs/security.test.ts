// The security page guarantees only what is tested: each guarantee names test files that exist.
import { describe, expect, it } from 'vitest'
import { brokenReferencesIn, read } from './references.js'

describe('security guarantees', () => {
  const [, promises = ''] = read('docs/reference/security.md').split('\n## Promises')
  const rows = [...promises.matchAll(/^\| (?!-|promise)(.+) \| ([^|]+) \|$/gm)]

  it('every test that security.md cites as proof of a guarantee exists', () => {
    const checkName = (name: string) => `${name} is no file of tests`
    const complaints = rows.flatMap(([, promise, proof = '']) =>
      brokenReferencesIn(proof, checkName).map((complaint) => `${promise}: ${complaint}`),
    )
    expect(complaints).toEqual([])
  })

  it('every guarantee in security.md names a test', () => {
    expect(rows.length).toBeGreaterThan(15)
    expect(rows.filter(([, , proof = '']) => !/^`[^`]+\.ts`/.test(proof)).map(([, promise]) => promise)).toEqual([])
  })

  it("in exact mode, the docs check for broken references reports a citation that gives only part of a test's title", () => {
    const cell =
      '`unit/docs/troubles.test.ts` "every failure", "every failure in troubles.md names a test or a seeded bug"'
    const complaint = 'unit/docs/troubles.test.ts has no test "every failure"'
    expect(brokenReferencesIn(cell, () => null, { isExact: true })).toEqual([complaint])
  })
})
