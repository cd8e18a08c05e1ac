// Checks that the documented failure model claims only what is tested: each row of failure-map.md names an existing
// test.
import { describe, expect, it } from 'vitest'
import { brokenReferencesIn, isSimulatorName, read } from './references.js'

describe('failure-map.md', () => {
  const [failures = ''] = read('test/failure-map.md').split('\n## Broken assumptions')
  const rows = [...failures.matchAll(/^\| (?!-|failure)([^|]+) \|([^|]*)\|$/gm)]

  it('every test cited in failure-map.md exists', () => {
    const complaints = rows.flatMap(([, trouble, proof = '']) => {
      const checkName = (name: string) => (isSimulatorName(name) ? null : `the simulator knows no ${name}`)
      return brokenReferencesIn(proof, checkName).map((complaint) => `${trouble}: ${complaint}`)
    })
    expect(complaints).toEqual([])
  })

  it('every failure in failure-map.md names a test or a seeded bug', () => {
    expect(rows.length).toBeGreaterThan(25)
    expect(
      rows.filter(([, , proof = '']) => !/\.test\.ts`|seeded bug/.test(proof)).map(([, trouble]) => trouble),
    ).toEqual([])
  })
})
