// The page on security promises only what a test shows, by its exact title.
import { describe, expect, it } from 'vitest'
import { complaintsIn, read } from './named-places.js'

describe('the promises of security', () => {
  const rows = [...read('docs/reference/security.md').matchAll(/^\| (?!-|promise)(.+) \| ([^|]+) \|$/gm)]

  it('are shown by tests that exist under exactly these titles', () => {
    const judge = (name: string) => `${name} is no file of tests`
    const complaints = rows.flatMap(([, promise, proof = '']) =>
      complaintsIn(proof, judge, { isExact: true }).map((complaint) => `${promise}: ${complaint}`),
    )
    expect(complaints).toEqual([])
  })

  it('have each a test', () => {
    expect(rows.length).toBeGreaterThan(25)
    expect(rows.filter(([, , proof = '']) => !/^`[^`]+` "[^"]+"/.test(proof)).map(([, promise]) => promise)).toEqual([])
  })

  it('finds a title that is only a part of one', () => {
    const cell = '`unit/docs/troubles.test.ts` "leaves no trouble", "leaves no trouble without one"'
    const complaint = 'unit/docs/troubles.test.ts has no test "leaves no trouble"'
    expect(complaintsIn(cell, () => null, { isExact: true })).toEqual([complaint])
  })
})
