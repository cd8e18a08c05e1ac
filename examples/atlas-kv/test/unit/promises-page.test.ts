// For each promise, the promises page names tests that exist under exactly those titles.
import { expect, it } from 'vitest'
import { brokenReferencesIn, read } from '../../../../test/unit/docs/references.js'

const page = read('examples/atlas-kv/docs/promises.md')
const rows = [...page.matchAll(/^\| (?!-|promise|what goes wrong)(.+) \| ([^|]+) \|$/gm)]

it('every guarantee listed in docs/promises.md cites a test that exists', () => {
  expect(rows.length).toBeGreaterThan(30)
  const complaints = rows.flatMap(([, promise, proof = '']) => {
    if (!/^`[^`]+` "[^"]+"/.test(proof)) return [`${promise}: no test is named`]
    const judge = (name: string) => `${name} is no file of tests`
    return brokenReferencesIn(proof, judge, { isExact: true }).map((complaint) => `${promise}: ${complaint}`)
  })
  expect(complaints).toEqual([])
})
