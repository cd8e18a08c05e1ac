// Decides whether a figure grows over a run. Compactions, snapshots and other programs raise a figure for a while, but
// a leak raises even its lowest values. So a low quantile of the late part is compared with the early part's median.

export interface Sample {
  /** Time since the start of the run. */
  readonly atMs: number
  readonly value: number
}

/** The late figure may be `factor` times the early one, plus `slack`. */
export interface Tolerance {
  readonly factor: number
  readonly slack: number
}

export interface Drift {
  /** The median of the early part. */
  readonly early: number
  /** The first decile of the late part. */
  readonly late: number
  readonly limit: number
  readonly hasDrifted: boolean
}

/** Fractions of the run. The first tenth is left out, because caches and LevelDB's levels are still filling. */
const EARLY = { from: 0.1, to: 0.4 }
const LATE = { from: 0.7, to: 1 }
const LATE_QUANTILE = 0.1
const MIN_SAMPLES = 5

/** Returns null if either part has too few samples. */
export function driftOf(samples: readonly Sample[], durationMs: number, { factor, slack }: Tolerance): Drift | null {
  const valuesIn = ({ from, to }: typeof EARLY): number[] =>
    samples.filter(({ atMs }) => atMs >= from * durationMs && atMs <= to * durationMs).map(({ value }) => value)
  const [earlyValues, lateValues] = [valuesIn(EARLY), valuesIn(LATE)]
  if (Math.min(earlyValues.length, lateValues.length) < MIN_SAMPLES) return null
  const [early, late] = [quantile(earlyValues, 0.5), quantile(lateValues, LATE_QUANTILE)]
  const limit = early * factor + slack
  return { early, late, limit, hasDrifted: late > limit }
}

/** Returns the value that a fraction `share` of the values is below; NaN if there are none. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = Float64Array.from(values).sort()
  return sorted[Math.min(Math.floor(share * sorted.length), sorted.length - 1)] ?? Number.NaN
}
