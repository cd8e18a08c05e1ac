// The simulator profile for locks, roles, jobs and maps.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the cluster profile', () => {
  it('a simulation that exercises distributed locks, roles, jobs and maps violates no invariant and is deterministic', async () => {
    const { violation, coverage, traceHash } = await runSeed(1n, { profile: 'cluster' })
    expect(violation).toBeNull()
    for (const begun of ['lock', 'role', 'job']) expect(coverage[`layer.begins.${begun}`]).toBeGreaterThan(1)
    expect(coverage['layer.watch.set']).toBeGreaterThan(10)
    expect(await runSeed(1n, { profile: 'cluster' })).toMatchObject({ traceHash })
  })

  it('a scheduled job does not run again early when log time jumps ahead (simulation seed 83)', async () => {
    expect(await runSeed(83n, { profile: 'cluster', bug: 'job-freed-by-jump' })).toMatchObject({
      check: 'once-in-time',
    })
    expect(await runSeed(83n, { profile: 'cluster' })).toMatchObject({ violation: null })
  })

  // Each search starts at a seed that is known to find the bug.
  it.each([
    ['job-free-too-early', 'once-in-time', 1n],
    ['job-freed-by-jump', 'once-in-time', 83n],
    ['silence-too-short', 'one-holder', 12n],
    ['held-without-drift', 'one-holder', 4n],
    ['held-until-timer', 'one-holder', 194n],
    ['lost-lock-stays-held', 'liveness', 4n],
    ['role-waits-for-own-stop', 'liveness', 10n],
    ['release-needs-lease', 'liveness', 10n],
    ['waiter-that-left-is-granted', 'granted-in-order', 1n],
    ['jobs-not-in-snapshot', 'same-results', 4n],
  ] as const)(
    'the simulation of distributed locks, roles, jobs and maps detects the injected bug %s',
    async (bug, due, firstSeed) => {
      let found: string | null = null
      for (let seed: bigint = firstSeed; seed <= firstSeed + 40n && found === null; seed++) {
        const { check } = await runSeed(seed, { profile: 'cluster', bug })
        found = check
      }
      expect(found).toBe(due)
    },
  )
})
