// Estimates the cost of replaying the log from any index, and the reverse, by interpolating between samples. The
// samples get sparser as the log grows, so a log of any length needs only a few thousand.
import type { LogIndex } from '../../core/types.js'

/** A sample is taken each time the log has grown by this share, but by at least `MIN_STEP`. */
const STEP_SHARE = 1 / 256
const MIN_STEP = 64 * 1024

/** The total cost of the entries up to an index, from an arbitrary origin. */
interface Sample {
  index: LogIndex
  cost: number
}

export class LogCosts {
  /** Increasing in both index and cost. Never empty. */
  readonly #samples: Sample[]
  readonly #end: Sample
  #nextSampleCost: number

  /** Begins with an empty log after `index`, whose total cost is `cost`. */
  constructor(index: LogIndex, cost: number) {
    this.#samples = [{ index, cost }]
    this.#end = { index, cost }
    this.#nextSampleCost = cost
  }

  /** Records the total cost up to a newer index. */
  extend(index: LogIndex, cost: number): void {
    if (index <= this.#end.index) return
    this.#end.index = index
    this.#end.cost = cost
    if (cost < this.#nextSampleCost) return
    this.#samples.push({ index, cost })
    this.#nextSampleCost = cost + Math.max(MIN_STEP, (cost - (this.#samples[0] as Sample).cost) * STEP_SHARE)
  }

  /** Drops the samples that only entries up to `baseIndex` need. */
  compacted(baseIndex: LogIndex): void {
    while (this.#samples[1] !== undefined && this.#samples[1].index <= baseIndex) this.#samples.shift()
  }

  /** Returns the cost of the entries after `index`. */
  after(index: LogIndex): number {
    return this.#end.cost - (this.#interpolate('index', index, 'cost') ?? (this.#samples[0] as Sample).cost)
  }

  /** Returns the index after which the entries cost about `limit`, rounded to keep more; 0 if the log costs less. */
  baseWithin(limit: number): LogIndex {
    return Math.floor(this.#interpolate('cost', this.#end.cost - limit, 'index') ?? 0)
  }

  /** Returns `wanted` at the point where `known` equals `value`; null if that lies before the first sample. */
  #interpolate(known: keyof Sample, value: number, wanted: keyof Sample): number | null {
    if (value >= this.#end[known]) return this.#end[wanted]
    let at = -1
    let end = this.#samples.length
    while (end - at > 1) {
      const middle = (at + end) >> 1
      if ((this.#samples[middle] as Sample)[known] <= value) at = middle
      else end = middle
    }
    const before = this.#samples[at]
    if (before === undefined) return null
    const after = this.#samples[at + 1] ?? this.#end
    return (
      before[wanted] + ((after[wanted] - before[wanted]) * (value - before[known])) / (after[known] - before[known])
    )
  }
}
