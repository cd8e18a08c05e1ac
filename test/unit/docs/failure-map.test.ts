// Checks that the documented failure model claims only what is tested: each row of failure-map.md names an existing
// test.
import { describe, expect, it } from 'vitest'
import { rowsCitingTests } from './pages.js'
import { brokenReferencesIn, isSimulatorName } from './references.js'

describe('failure-map.md', () => {
  const rows = rowsCitingTests('test/failure-map.md')

  it('every test cited in failure-map.md exists', () => {
    const complaints = rows.flatMap(([trouble, proof = '']) => {
      const checkName = (name: string) => (isSimulatorName(name) ? null : `the simulator knows no ${name}`)
      return brokenReferencesIn(proof, checkName).map((complaint) => `${trouble}: ${complaint}`)
    })
    expect(complaints).toEqual([])
  })

  it('every failure in failure-map.md names a test or a seeded bug', () => {
    expect(rows).not.toEqual([])
    expect(rows.filter(([, proof = '']) => !/\.test\.ts`|seeded bug/.test(proof))).toEqual([])
  })
})
