// Aggregates many runs: summary statistics, the first seed to hit each coverage bucket, and whether all required
// buckets were hit.
import { ROLLOUT_EXCUSES, ROLLOUT_WITNESSES } from '../rollout-profile/rollout-checker.js'
import { CORPUS_HEADER, formatCorpus } from './corpus.js'
import { requiredBuckets } from './required-coverage.js'
import type { SeedResult } from './run-seed.js'
import type { Profile } from '../swarm/swarm.js'

/** With this many seeds or more, the runs must hit every required bucket. */
const SEEDS_FOR_COVERAGE = 1_000

const MS_PER_HOUR = 3_600_000

/** Extra counters in the summary line of the `deployments` and `churn` profiles, mapped to their coverage buckets. */
const DEPLOYMENT_COUNTERS = {
  deployments: 'deployments.done',
  voterChanges: 'deployments.votersChanged',
  forgotten: 'deployments.forgotten',
}

/** Likewise for `rollouts`: the number of runs in which each rule came into play, and that needed each excuse. */
const ROLLOUT_COUNTERS = Object.fromEntries(
  [...ROLLOUT_WITNESSES, ...ROLLOUT_EXCUSES.map((name) => `excuse.${name}`)].map((name) => [name, `rollouts.${name}`]),
)

/** Likewise for `transactions`: the outcomes of calls, the damaged members, and the runs that needed each excuse. */
const TRANSACTION_COUNTERS = {
  returned: 'transactions.answered.returned',
  threw: 'transactions.answered.threw',
  reads: 'transactions.answered.read',
  rejected: 'transactions.rejected',
  unknown: 'transactions.unknown',
  damaged: 'fault.damage',
  'excuse.split': 'transactions.damage.excuse.split',
  'excuse.spreadSnapshot': 'transactions.damage.excuse.spreadSnapshot',
}

const COUNTERS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  deployments: DEPLOYMENT_COUNTERS,
  churn: DEPLOYMENT_COUNTERS,
  rollouts: ROLLOUT_COUNTERS,
  transactions: TRANSACTION_COUNTERS,
}

export class SimTotals {
  seeds = 0
  violations = 0
  readonly #profile: Profile
  #events = 0
  #simulatedMs = 0
  #faults = 0
  /** Hit count per bucket, summed over all runs. */
  readonly #sums = new Map<string, number>()
  /** Seed → the buckets that no earlier seed hit. */
  readonly #firstHits = new Map<bigint, string[]>()
  readonly #hit = new Set<string>()
  #traces = 0

  constructor(profile: Profile) {
    this.#profile = profile
  }

  add({ seed, events, simulatedMs, faults, violation, coverage, traceHash }: SeedResult): void {
    for (let at = 0; at < traceHash.length; at++) {
      this.#traces = Math.imul(this.#traces ^ traceHash.charCodeAt(at), 0x01000193)
    }
    this.seeds += 1
    this.#events += events
    this.#simulatedMs += simulatedMs
    this.#faults += faults
    for (const [bucket, count] of Object.entries(coverage)) this.#sums.set(bucket, this.#sumOf(bucket) + count)
    if (violation !== null) this.violations += 1
    const newBuckets = Object.keys(coverage).filter((bucket) => !this.#hit.has(bucket))
    if (newBuckets.length === 0) return
    this.#firstHits.set(seed, newBuckets)
    for (const bucket of newBuckets) this.#hit.add(bucket)
  }

  /** Required buckets that no run hit. Empty if there were too few runs to enforce coverage. */
  get missing(): readonly string[] {
    if (this.seeds < SEEDS_FOR_COVERAGE) return []
    return requiredBuckets(this.#profile).filter((bucket) => !this.#hit.has(bucket))
  }

  get coverageLine(): string {
    const required = requiredBuckets(this.#profile)
    const hit = required.filter((bucket) => this.#hit.has(bucket)).length
    return `coverage: ${this.#hit.size} buckets, ${hit} of ${required.length} required ones; ${this.#sumOf('hit.oldDisk')} disks were put back`
  }

  /**
   * Summary line with a combined hash of all trace hashes. The same seeds give the same hash on every machine and Node
   * version.
   */
  get tracesLine(): string {
    return `traces: ${(this.#traces >>> 0).toString(16).padStart(8, '0')} over ${this.seeds} seeds`
  }

  /** Returns the throughput line: total events per second, and simulated hours per hour per thread. */
  speedLine({ elapsedMs, threads }: { readonly elapsedMs: number; readonly threads: number }): string {
    const perSecond = Math.round(this.#events / (elapsedMs / 1_000))
    const hoursPerHour = Math.round(this.#simulatedMs / elapsedMs / threads)
    const seconds = Math.round(elapsedMs / 1_000)
    return `speed: ${perSecond} events/s in ${seconds} s, ${hoursPerHour} simulated hours an hour and thread (${threads} of them)`
  }

  line(profile: string): string {
    const hours = (this.#simulatedMs / MS_PER_HOUR).toFixed(2)
    const counted = Object.entries(COUNTERS[profile] ?? {})
    const more = counted.map(([name, bucket]) => `${name}=${this.#sumOf(bucket)} `).join('')
    return (
      `profile=${profile} seeds=${this.seeds} events=${this.#events} simulatedHours=${hours} ` +
      `faults=${this.#faults} ${more}violations=${this.violations}`
    )
  }

  /** The seeds that were the first to hit a bucket, as a corpus file. */
  get corpus(): string {
    return `${CORPUS_HEADER}${formatCorpus(this.#firstHits)}`
  }

  #sumOf(bucket: string): number {
    return this.#sums.get(bucket) ?? 0
  }
}
