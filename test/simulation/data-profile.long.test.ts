// Checks that the `data` profile (BullMQ, queues, rate limits and budgets) finds its seeded bugs.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('the data profile', () => {
  // Each search starts at a seed that is known to find the bug.
  it.each([
    ['failed-jobs-evicted', 'job-accounted-for', 9n],
    ['eviction-not-reported', 'job-accounted-for', 3n],
    ['bullmq-failed-jobs-evicted', 'job-accounted-for', 4n],
    ['trimming-removes-parent', 'job-accounted-for', 97n],
    ['bullmq-jobs-die-with-process', 'job-accounted-for', 2n],
    ['rate-numbers-issued-twice', 'rate-limit-held', 2n],
    ['rate-windows-die-with-process', 'rate-limit-held', 2n],
    ['flood-frees-blocked-key', 'blocked-stays-blocked', 7n],
    ['sessions-without-budget', 'budget-held', 7n],
    ['failed-jobs-not-counted', 'budget-held', 38n],
    ['sessions-fill-the-maps', 'no-starvation', 7n],
    ['map-names-never-freed', 'liveness', 1n],
    ['once-keys-never-freed', 'liveness', 7n],
    ['map-versions-restart', 'version-increases', 7n],
    ['cron-without-reserve', 'no-starvation', 7n],
    ['queue-without-reserve', 'no-starvation', 55n],
  ] as const)(
    'the simulation of queues and budgets detects the injected bug %s with the check %s',
    async (bug, due, firstSeed) => {
      let found: string | null = null
      for (let seed: bigint = firstSeed; seed <= firstSeed + 100n && found === null; seed++) {
        const { check } = await runSeed(seed, { profile: 'data', bug })
        found = check
      }
      expect(found).toBe(due)
    },
  )
})
