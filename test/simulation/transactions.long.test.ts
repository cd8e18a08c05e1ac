// Checks that the `transactions` profile reaches its coverage and finds its seeded bugs.
import { describe, expect, it } from 'vitest'
import { TRANSACTION_BUGS } from '../tools/src/bugs/transactions.js'
import { requiredBuckets } from '../tools/src/sim/required-coverage.js'
import { runSeed } from '../tools/src/sim/run-seed.js'

const profile = 'transactions'

/** Seed hints for the bugs that take long to find. An outdated hint only costs time. */
const FIRST_SEEDS: Readonly<Record<string, bigint>> = {
  'batch-of-earlier-term-applied': 25n,
  'call-rejected-after-skip': 78n,
}

describe('the transactions profile', () => {
  it('every history is linearizable and every call takes effect at most once, while each fault meets calls in flight', async () => {
    const reached = new Set<string>()
    for (let seed = 1n; seed <= 60n; seed++) {
      const { violation, coverage } = await runSeed(seed, { profile })
      expect({ seed, violation }).toEqual({ seed, violation: null })
      for (const bucket of Object.keys(coverage)) reached.add(bucket)
    }
    expect(requiredBuckets(profile).filter((bucket) => !reached.has(bucket))).toEqual([])
  }, 360_000)

  it.each(Object.keys(TRANSACTION_BUGS))(
    'the simulation of transactions detects the injected bug %s',
    async (bug) => {
      const firstSeed = FIRST_SEEDS[bug] ?? 1n
      let found: string | null = null
      for (let seed = firstSeed; seed < firstSeed + 300n && found === null; seed++) {
        found = (await runSeed(seed, { profile, bug })).check
      }
      expect(found).not.toBeNull()
    },
    360_000,
  )
})
