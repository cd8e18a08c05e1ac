// Nodes that restart while others rely on their persisted state. Each seed finds a seeded bug that loses that state,
// and passes without the bug.
import { describe, expect, it } from 'vitest'
import { runSeed } from '../tools/src/sim/run-seed.js'

describe('a restarting node', () => {
  it.each([
    ['lease', 62n, 'promise-forgotten-at-restart', 'lease-exclusivity', 'point.boundByEarlierLife'],
    ['snapshots', 4n, 'log-time-not-taken-from-snapshot', 'log-time', 'point.leadsBehindInstalled'],
    ['snapshots', 4n, 'log-kept-before-snapshot', 'written-as-logged', 'point.logResetAtStart'],
    ['membership', 4n, 'founding-forgotten-at-restart', 'liveness', 'restore.whileFounding'],
  ] as const)(
    'the %s simulation with seed %i detects the injected bug %s, and passes when the bug is not injected',
    async (profile, seed, bug, check, bucket) => {
      expect(await runSeed(seed, { profile, bug })).toMatchObject({ check })
      const { violation, coverage } = await runSeed(seed, { profile })
      expect(violation).toBeNull()
      expect(coverage[bucket]).toBeGreaterThan(0)
    },
  )
})
