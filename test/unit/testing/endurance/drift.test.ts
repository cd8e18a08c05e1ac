import { describe, expect, it } from 'vitest'
import { driftOf, PROCESSOR_TOLERANCE, quantile, type Sample } from '../../../tools/src/endurance/drift.js'
import { otherLoadOf } from '../../../tools/src/endurance/processor-time.js'
import { driftText } from '../../../tools/src/endurance/summary.js'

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

describe('drift in processor time', () => {
  const verdictOf = (late: number, loadAt: (atMs: number) => number) => {
    const samples = samplesOf((atMs) => (atMs < 500 ? 100 : late))
    return driftOf(
      samples.map((each) => ({ ...each, otherLoad: loadAt(each.atMs) })),
      DURATION_MS,
      PROCESSOR_TOLERANCE,
    )
  }

  it.each([
    [200, 0, false],
    [201, 0, true],
    [201, 0.25, true],
    [201, 0.26, false],
    [300, 0.9, false],
    [301, 0.9, true],
  ])(
    'a cost that rises from 100 to %i, while other programs use %f of the machine, gives hasDrifted: %s',
    (late, load, expected) => {
      expect(verdictOf(late, () => load)?.hasDrifted).toBe(expected)
    },
  )

  it('a machine that is idle for a fifth of the late part gets the limit of an idle machine', () => {
    expect(verdictOf(250, (atMs) => (atMs < 940 ? 0.9 : 0))).toMatchObject({ limit: 200, hasDrifted: true })
  })

  it.each([
    [0.02, 'limit 200 (factor 2 for an idle machine: other programs used 2% of the processors)'],
    [0.8, 'limit 300 (factor 3 for a busy machine: other programs used 80% of the processors)'],
  ])('the summary names the factor that applied when other programs use %f of the machine', (load, text) => {
    expect(driftText(verdictOf(150, () => load))).toContain(text)
  })

  it.each([
    [0, 0.75],
    [1_000, 0.25],
    [1_510, 0],
  ])(
    "when the run itself uses %i of a machine's 1,500 busy ms in 2,000, other programs have a load of %f",
    (ownMs, load) => {
      const times = { before: { totalMs: 9_000, idleMs: 4_000 }, after: { totalMs: 11_000, idleMs: 4_500 } }
      expect(otherLoadOf(times, ownMs)).toBe(load)
    },
  )
})

describe('quantile', () => {
  it('quantiles sort their values as numbers, and range from the lowest to the highest', () => {
    expect([0, 0.5, 1].map((share) => quantile([100, 9, 20], share))).toEqual([9, 20, 100])
  })
})
