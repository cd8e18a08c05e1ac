import { describe, expect, it } from 'vitest'
import { driftOf, quantile, type Sample } from '../../../tools/src/endurance/drift.js'

const DURATION_MS = 1_000
const TOLERANCE = { factor: 1.25, slack: 25 }

const samplesOf = (valueAt: (atMs: number) => number, count = DURATION_MS): Sample[] =>
  Array.from({ length: count }, (_, at) => (at * DURATION_MS) / count).map((atMs) => ({ atMs, value: valueAt(atMs) }))
const hasDrifted = (valueAt: (atMs: number) => number) =>
  driftOf(samplesOf(valueAt), DURATION_MS, TOLERANCE)?.hasDrifted

describe('driftOf', () => {
  it('a figure that grows steadily has drifted', () => {
    expect(hasDrifted((atMs) => 100 + atMs / 4)).toBe(true)
  })

  it('a leak has drifted even when a larger sawtooth is added to it', () => {
    expect(hasDrifted((atMs) => 100 + atMs + (atMs % 50) * 4)).toBe(true)
  })

  it('a sawtooth without a leak has not drifted', () => {
    expect(hasDrifted((atMs) => 100 + (atMs % 50) * 20)).toBe(false)
  })

  it('a figure that grows only during the first tenth of the run has not drifted', () => {
    expect(hasDrifted((atMs) => Math.min(atMs, 100) ** 2)).toBe(false)
  })

  it('a figure that other programs raise for four fifths of the late part has not drifted', () => {
    expect(hasDrifted((atMs) => (atMs >= 760 ? 5_000 : 100))).toBe(false)
  })

  it('a few high samples in the early part do not hide a drift', () => {
    expect(hasDrifted((atMs) => (atMs < 200 ? 5_000 : atMs < 500 ? 100 : 200))).toBe(true)
  })

  it.each([
    [149, false],
    [150, false],
    [151, true],
  ])('a figure that rises from 100 to %i, with a limit of 150, gives hasDrifted: %s', (late, expected) => {
    const samples = samplesOf((atMs) => (atMs < 500 ? 100 : late))
    expect(driftOf(samples, DURATION_MS, TOLERANCE)).toEqual({ early: 100, late, limit: 150, hasDrifted: expected })
  })

  it('a figure with too few samples gets no verdict', () => {
    const samples = samplesOf((atMs) => atMs, 10)
    expect(driftOf(samples, DURATION_MS, TOLERANCE)).toBeNull()
  })
})

describe('quantile', () => {
  it('quantiles sort their values as numbers, and range from the lowest to the highest', () => {
    expect([0, 0.5, 1].map((share) => quantile([100, 9, 20], share))).toEqual([9, 20, 100])
  })
})
