// Combined state machines in a few simulated clusters. Many more are in combine.long.test.ts.
import { describe, it } from 'vitest'
import { checkRollingUpgrade, survivesFaults } from './combined-runs.js'

describe('a combined state machine', () => {
  it('a combined state machine stays identical on all nodes under faults', () => survivesFaults(2))

  it('in a rolling upgrade, all nodes switch a sub-machine of a combined state machine to its new version at the same entry', () =>
    checkRollingUpgrade(1))
})
