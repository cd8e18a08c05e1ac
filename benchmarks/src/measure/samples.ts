// Records the latencies of one measurement in a fixed-size histogram, and summarizes several measurements.
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks'

const LONGEST_NS = 600_000_000_000
const DIGITS = 3

/** Throughput and latency percentiles (in µs) of one measurement. */
export interface Measured {
  readonly perSecond: number
  readonly p50Us: number
  readonly p99Us: number
}

export class Latencies {
  readonly #histogram: RecordableHistogram = createHistogram({ lowest: 1, highest: LONGEST_NS, figures: DIGITS })

  /** @param beganMs - start time, from `performance.now()` */
  record(beganMs: number): void {
    this.#histogram.record(Math.max(1, Math.round((performance.now() - beganMs) * 1e6)))
  }

  get count(): number {
    return this.#histogram.count
  }

  percentileUs(percent: number): number {
    return this.#histogram.percentile(percent) / 1_000
  }

  measured(elapsedMs: number): Measured {
    return { perSecond: (this.count / elapsedMs) * 1_000, p50Us: this.percentileUs(50), p99Us: this.percentileUs(99) }
  }
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = Math.floor(sorted.length / 2)
  const upper = sorted[middle] ?? Number.NaN
  return sorted.length % 2 === 1 ? upper : (upper + (sorted[middle - 1] ?? Number.NaN)) / 2
}

/** The median of each figure over the rounds, and the range of throughput. */
interface Summary extends Measured {
  /** Lowest and highest `perSecond`. */
  readonly spread: readonly [lowest: number, highest: number]
  readonly rounds: readonly Measured[]
}

export function summarize(rounds: readonly Measured[]): Summary {
  const rates = rounds.map(({ perSecond }) => perSecond)
  return {
    perSecond: median(rates),
    p50Us: median(rounds.map(({ p50Us }) => p50Us)),
    p99Us: median(rounds.map(({ p99Us }) => p99Us)),
    spread: [Math.min(...rates), Math.max(...rates)],
    rounds,
  }
}

/** Returns the time on the monotonic clock that all processes of a machine share. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6
