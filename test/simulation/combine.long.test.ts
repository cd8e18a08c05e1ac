// Combined state machines in many simulated clusters.
import { describe, it } from 'vitest'
import { checkRollingUpgrade, survivesFaults } from './combined-runs.js'

describe('a combined state machine', () => {
  it(
    'a state machine composed of several smaller state machines stays identical on all nodes under simulated faults (50 seeds)',
    () => survivesFaults(50),
    300_000,
  )

  it('in 30 simulated rolling upgrades, all nodes switch one part of a composite state machine to its new version at the same log index', async () => {
    for (let seed = 1; seed <= 30; seed++) await checkRollingUpgrade(seed)
  }, 600_000)
})
