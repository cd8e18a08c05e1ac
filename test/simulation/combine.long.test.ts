// Combined state machines in many simulated clusters.
import { describe, it } from 'vitest'
import { checkRollingUpgrade, survivesFaults } from './combined-runs.js'

describe('a combined state machine', () => {
  it('a combined state machine stays identical on all nodes under faults (50 seeds)', () => survivesFaults(50), 300_000)

  it('in 30 rolling upgrades, all nodes switch a sub-machine of a combined state machine to its new version at the same entry', async () => {
    for (let seed = 1; seed <= 30; seed++) await checkRollingUpgrade(seed)
  }, 600_000)
})
