// Formats the results of an endurance run.
import { type Drift, quantile } from './drift.js'
import { MIB } from './endurance-arguments.js'
import type { Monitor } from './monitor.js'
import type { Workload } from './workload.js'

export interface CheckedSeries {
  readonly name: string
  /** Null if there were too few samples. */
  readonly drift: Drift | null
}

export interface Results {
  readonly violation: string | null
  /** Time since the state was loaded. */
  readonly minutes: number
  /** The number of complete rounds. */
  readonly roundCount: number
  /** The size of the values written since the state was loaded. */
  readonly writtenBytes: number
  /** The counts of large writes, expired keys and feeds, by name. */
  readonly counts: Readonly<Record<string, number>>
  /** The processor time of all processes, divided by the time of the whole run. */
  readonly cores: number
  /** Empty if the run was too short to check for drift. */
  readonly series: readonly CheckedSeries[]
  readonly figures: ReadonlyMap<string, readonly number[]>
  readonly retries: ReadonlyMap<string, number>
  readonly workload: Pick<Workload, 'batchCount' | 'unknownCount'>
  readonly monitor: Pick<Monitor, 'usage' | 'latencies'>
}

/** Returns a line for each figure, and then one of `key=value` pairs. */
export function summaryOf(results: Results): string {
  const { violation, series, figures, retries, workload, monitor } = results
  const spread = (values: readonly number[], shares: Readonly<Record<string, number>>): string =>
    Object.entries(shares)
      .map(([label, share]) => `${label} ${rounded(quantile(values, share))}`)
      .join(', ')
  const isDriftChecked = series.length > 0 && series.every(({ drift }) => drift !== null)
  const totals = {
    minutes: results.minutes.toFixed(1),
    rounds: results.roundCount,
    batches: workload.batchCount,
    unknownOutcomes: workload.unknownCount,
    writtenMib: Math.round(results.writtenBytes / MIB),
    ...results.counts,
    cores: results.cores.toFixed(2),
    driftChecked: isDriftChecked ? 'yes' : 'no',
    violations: violation === null ? 0 : 1,
  }
  return [
    ...[...figures].map(
      ([name, values]) => `${name}: ${spread(values, { median: 0.5, max: 1 })} (of ${values.length})`,
    ),
    ...[...monitor.latencies]
      .filter(([, values]) => values.length > 0)
      .map(([name, values]) => `${name} latency with faults, ms: ${spread(values, { p50: 0.5, p99: 0.99, max: 1 })}`),
    `peak ${usageText(monitor, 'peak')}`,
    `repeated calls: ${[...retries].map(([code, count]) => `${count} ${code}`).join(', ') || 'none'}`,
    ...series.map(({ name, drift }) => `drift in ${name}: ${driftText(drift)}`),
    ...(violation === null ? [] : [`violation: ${violation}`]),
    Object.entries(totals)
      .map(([key, value]) => `${key}=${value}`)
      .join(' '),
  ].join('\n')
}

/** Returns the disk space and the anonymous memory of all members. */
export function usageText({ usage }: Pick<Monitor, 'usage'>, which: 'latest' | 'peak'): string {
  const list = (kind: 'disk' | 'memory'): string =>
    [...usage.values()].map((each) => Math.round(each[which][kind])).join('/') || '0'
  return `disk ${list('disk')} MiB, memory ${list('memory')} MiB`
}

/** Returns the figures of a verdict, and the tolerance that applied if it depends on the machine's load. */
export function driftText(drift: Drift | null): string {
  if (drift === null) return 'too few samples'
  const figures = `early median ${rounded(drift.early)}, late p10 ${rounded(drift.late)}, limit ${rounded(drift.limit)}`
  if (drift.machine === undefined) return figures
  const { factor, isBusy, otherLoad } = drift.machine
  const reason = `other programs used ${Math.round(100 * otherLoad)}% of the processors`
  return `${figures} (factor ${factor} for ${isBusy ? 'a busy' : 'an idle'} machine: ${reason})`
}

function rounded(value: number): string {
  return value.toFixed(value < 100 ? 1 : 0)
}
