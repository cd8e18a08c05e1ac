import { describe, expect, it } from 'vitest'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'

describe('ProcessGate', () => {
  it.each([0, 1, 5])(
    'ProcessGate.stopAfter(%d) allows that many more side effects, then kills the simulated process before the next one',
    (effectCount) => {
      const gate = new ProcessGate(new Timeline())
      gate.effect()
      gate.stopAfter(effectCount, () => gate.kill())
      let done = 0
      for (; done < 20; done++) {
        gate.effect()
        if (gate.isDead) break
      }
      expect(done).toBe(effectCount)
      expect(gate.effectCount).toBe(1 + effectCount)
    },
  )

  it('ProcessGate does not count side effects after its simulated process has been killed', () => {
    const gate = new ProcessGate(new Timeline())
    gate.kill()
    gate.effect()
    expect(gate.effectCount).toBe(0)
  })
})
