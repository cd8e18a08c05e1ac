import { describe, expect, it, vi } from 'vitest'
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

function checked(wrapped: StateMachine<string, string, Uint8Array | AsyncIterable<Uint8Array>>) {
  const timeline = new Timeline()
  const invariants = new Invariants(timeline, new Map())
  const gate = new ProcessGate(timeline)
  const machine = new CheckedStateMachine({ id: 'a', inner: wrapped, invariants, gate, onApplied: () => {} })
  return { machine, invariants, gate }
}

function applyOne(isDead: boolean): string | null {
  const { machine, invariants, gate } = checked(inner)
  if (isDead) gate.kill()
  void machine.apply('one', { index: 1, term: 1, timestamp: 0 })
  return invariants.violation
}

describe('CheckedStateMachine', () => {
  it("the simulator's wrapper passes on a state machine's addsData", () => {
    const adding = { ...inner, addsData: (command: string) => command === 'put' }
    const { machine } = checked(adding)
    expect([machine.addsData('put'), machine.addsData('delete')]).toEqual([true, false])
  })

  it("the simulator's state machine wrapper passes applied entries to the invariant checker, which flags an uncommitted entry", () => {
    expect(applyOne(false)).toMatch(/applied entry 1 of term 1, which is not committed/)
  })

  it('the simulator does not check entries that a state machine applies in the event loop turn in which its process crashed', () => {
    expect(applyOne(true)).toBeNull()
  })

  it.each([
    ['compares the digest of a snapshot that the node still wants', false, 1],
    ['ignores the digest of a snapshot that the node has abandoned', true, 0],
  ])('the simulator %s', async (_, isAbandoned, comparisons) => {
    const saving = { ...inner, snapshot: () => Uint8Array.of(1) }
    const { machine, invariants } = checked(saving)
    const compare = vi.spyOn(invariants.snapshots, 'checkStateDigest')
    const controller = new AbortController()
    const chunks = await machine.snapshot({ index: 0, term: 0, signal: controller.signal })
    if (isAbandoned) controller.abort()
    for await (const chunk of chunks) expect([...chunk]).toEqual([1])
    expect(compare).toHaveBeenCalledTimes(comparisons)
  })
})
