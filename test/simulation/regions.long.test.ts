// Checks that the `regions` profile (far members and limited bandwidth) reaches its coverage and finds its seeded bugs.
import { describe, expect, it } from 'vitest'
import { requiredBuckets } from '../tools/src/sim/required-coverage.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'regions'

describe('the regions profile', () => {
  it('on far and slow links, calls finish in time, no payload is sent again and again, and a stop leaves no outcome unknown', async () => {
    const reached = new Set<string>()
    for (let seed = 1n; seed <= 60n; seed++) {
      const { violation, coverage } = await runSeed(seed, { profile })
      expect({ seed, violation }).toEqual({ seed, violation: null })
      for (const bucket of Object.keys(coverage)) reached.add(bucket)
    }
    expect(requiredBuckets(profile).filter((bucket) => !reached.has(bucket))).toEqual([])
  }, 180_000)

  it('a dropped append counts as a loss for a payload that is created later and rejected behind it', async () => {
    const { violation, coverage } = await runSeed(953_092_513n, { profile })
    expect(violation).toBeNull()
    expect(coverage).toHaveProperty(['regions.dropped.appendEntries'])
  })

  // Each search starts at a seed that is known to find the bug.
  it.each([
    ['slow-forward-taken-for-lost', 'few-copies', 4n],
    ['late-read-answer-discarded', 'liveness', 6n],
    ['closed-before-stop-confirmed', 'known-outcome', 7n],
  ] as const)(
    'the simulation of far members detects the injected bug %s with the check %s',
    async (bug, due, firstSeed) => {
      let found: string | null = null
      for (let seed: bigint = firstSeed; seed <= firstSeed + 100n && found === null; seed++) {
        const { check } = await runSeed(seed, { profile, bug })
        found = check
      }
      expect(found).toBe(due)
    },
  )
})
