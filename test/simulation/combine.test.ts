// Combined state machines in a few simulated clusters. Many more are in combine.long.test.ts.
// @module-tag slow
import { describe, it } from 'vitest'
import { checkRollingUpgrade, survivesFaults } from './combined-runs.js'

describe('a combined state machine', () => {
  it('a state machine composed of several smaller state machines stays identical on all nodes under simulated faults', () =>
    survivesFaults(2))

  it('in a simulated rolling upgrade, all nodes switch one part of a composite state machine to its new version at the same log index', () =>
    checkRollingUpgrade(1))
})
