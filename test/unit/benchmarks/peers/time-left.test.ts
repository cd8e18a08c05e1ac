// The estimate of remaining time that the peers benchmark prints.
import { describe, expect, it } from 'vitest'
import { TimeLeft } from '../../../../benchmarks/src/peers/time-left.js'

describe('TimeLeft', () => {
  const plan = { start: { parts: 3, seconds: 10 }, round: { parts: 5, seconds: 60 }, last: { parts: 1, seconds: 20 } }

  it("the benchmark's estimate of remaining time starts at the planned duration, and a slow startup does not raise the estimate for measurement rounds", () => {
    const left = new TimeLeft(plan, 0)
    expect(left.text()).toBe('6 minutes left')
    left.completeStep('start', 40_000)
    // Two more starts of 40 s, and the rest as planned: 400 s.
    expect(left.text()).toBe('7 minutes left')
  })

  it('TimeLeft estimates the remaining time from the durations of completed benchmark steps of the same type', () => {
    const left = new TimeLeft(plan, 0)
    for (const now of [10_000, 20_000, 30_000]) left.completeStep('start', now)
    left.completeStep('round', 130_000)
    left.completeStep('round', 150_000)
    // A round took 100 s and the next one 20 s, so the other three take 60 s each.
    expect(left.text()).toBe('4 minutes left')
    for (const now of [160_000, 170_000, 180_000]) left.completeStep('round', now)
    expect(left.text()).toBe('20 s left')
  })
})
