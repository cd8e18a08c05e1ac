// The page on failure modes claims only what is tested: each row names an existing test.
import { describe, expect, it } from 'vitest'
import { brokenReferencesIn, isSimulatorName, read } from './references.js'

describe('troubles.md', () => {
  const rows = [...read('docs/reference/troubles.md').matchAll(/^\| (?!-|failure)([^|]+) \|[^|]+\|([^|]*)\|$/gm)]

  it('every test cited in troubles.md, the page on failure modes, exists', () => {
    const complaints = rows.flatMap(([, trouble, proof = '']) => {
      const checkName = (name: string) => (isSimulatorName(name) ? null : `the simulator knows no ${name}`)
      return brokenReferencesIn(proof, checkName).map((complaint) => `${trouble}: ${complaint}`)
    })
    expect(complaints).toEqual([])
  })

  it('every failure in troubles.md names a test or a seeded bug', () => {
    expect(rows.length).toBeGreaterThan(25)
    expect(
      rows.filter(([, , proof = '']) => !/\.test\.ts`|seeded bug/.test(proof)).map(([, trouble]) => trouble),
    ).toEqual([])
  })
})
