// Decides whether a figure grows over a run. Compactions, snapshots and other programs raise a figure for a while, but
// a leak raises even its lowest values. So a low quantile of the late part is compared with the early part's median.

export interface Sample {
  /** Time since the start of the run. */
  readonly atMs: number
  readonly value: number
  /** The share of the machine's processor time that other programs used meanwhile, from 0 to 1. */
  readonly otherLoad?: number
}

/** The late figure may be `factor` times the early one, plus `slack`. */
export interface Tolerance {
  readonly factor: number
  readonly slack: number
  /** Replaces `factor` if the late samples were taken on a busy machine. */
  readonly busyFactor?: number
}

/** The same work takes up to twice the processor time when other programs compete for cores and caches. */
export const PROCESSOR_TOLERANCE: Tolerance = { factor: 2, slack: 0, busyFactor: 3 }

export interface Drift {
  /** The median of the early part. */
  readonly early: number
  /** The first decile of the late part. */
  readonly late: number
  readonly limit: number
  readonly hasDrifted: boolean
  /** Which factor applied, and why. Only for a tolerance with a `busyFactor`. */
  readonly machine?: { readonly otherLoad: number; readonly isBusy: boolean; readonly factor: number }
}

/** Fractions of the run. The first tenth is left out, because caches and LevelDB's levels are still filling. */
const EARLY = { from: 0.1, to: 0.4 }
const LATE = { from: 0.7, to: 1 }
const LATE_QUANTILE = 0.1
const MIN_SAMPLES = 5
/** A machine is busy if other programs use more than this share of it. */
const MAX_IDLE_LOAD = 0.25

/** Returns null if either part has too few samples. */
export function driftOf(samples: readonly Sample[], durationMs: number, tolerance: Tolerance): Drift | null {
  const samplesIn = ({ from, to }: typeof EARLY): Sample[] =>
    samples.filter(({ atMs }) => atMs >= from * durationMs && atMs <= to * durationMs)
  const earlySamples = samplesIn(EARLY)
  const lateSamples = samplesIn(LATE)
  if (Math.min(earlySamples.length, lateSamples.length) < MIN_SAMPLES) return null
  const valuesOf = (part: readonly Sample[]): number[] => part.map(({ value }) => value)
  const early = quantile(valuesOf(earlySamples), 0.5)
  const late = quantile(valuesOf(lateSamples), LATE_QUANTILE)
  const machine = machineOf(lateSamples, tolerance)
  const limit = early * (machine ?? tolerance).factor + tolerance.slack
  return { early, late, limit, hasDrifted: late > limit, ...(machine && { machine }) }
}

/** The late figure is a low quantile, so other programs raise it only if the same quantile of their load is high. */
function machineOf(lateSamples: readonly Sample[], { factor, busyFactor }: Tolerance): Drift['machine'] {
  if (busyFactor === undefined) return undefined
  const loads = lateSamples.map((sample) => sample.otherLoad ?? 0)
  const otherLoad = quantile(loads, LATE_QUANTILE)
  const isBusy = otherLoad > MAX_IDLE_LOAD
  return { otherLoad, isBusy, factor: isBusy ? busyFactor : factor }
}

/** Returns the value that a fraction `share` of the values is below; NaN if there are none. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = Float64Array.from(values).sort()
  return sorted[Math.min(Math.floor(share * sorted.length), sorted.length - 1)] ?? Number.NaN
}
