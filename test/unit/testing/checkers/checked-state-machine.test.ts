import { describe, expect, it } from 'vitest'
import type { StateMachine } from '../../../../src/interfaces/state-machine.js'
import { Invariants } from '../../../../src/testing/checkers/invariants.js'
import { CheckedStateMachine } from '../../../../src/testing/checkers/checked-state-machine.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { Timeline } from '../../../../src/testing/world/timeline.js'

const inner: StateMachine<string, string> = {
  apply: (command) => command,
  snapshot: () => Promise.reject(new Error('no snapshots here')),
  restore: () => Promise.reject(new Error('no snapshots here')),
}

function applyOne(isDead: boolean): string | null {
  const timeline = new Timeline()
  const [invariants, gate] = [new Invariants(timeline, new Map()), new ProcessGate(timeline)]
  const machine = new CheckedStateMachine({ id: 'a', inner, invariants, gate, onApplied: () => {} })
  if (isDead) gate.kill()
  void machine.apply('one', { index: 1, term: 1, timestamp: 0 })
  return invariants.violation
}

describe('CheckedStateMachine', () => {
  it('CheckedStateMachine reports each applied entry to the invariant checker', () => {
    expect(applyOne(false)).toMatch(/applied entry 1 of term 1, which is not committed/)
  })

  it('CheckedStateMachine ignores entries applied in the event loop turn in which the process died', () => {
    expect(applyOne(true)).toBeNull()
  })
})
