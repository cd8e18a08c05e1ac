// Combined state machines in a few simulated clusters. Many more are in combine.long.test.ts.
import { describe, it } from 'vitest'
import { checkRollingUpgrade, survivesFaults } from './combined-runs.js'

describe('a combined state machine', () => {
  it('a combined state machine stays identical on all nodes under faults', () => survivesFaults(2))

  it('all nodes switch a part of a combined state machine to its new version at the same entry in a rolling upgrade', () =>
    checkRollingUpgrade(1))
})
