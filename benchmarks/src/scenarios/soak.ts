// A soak test: millions of proposals with default snapshots and compaction, to check whether CPU time per proposal or
// memory use grows with the log.
import { Cluster } from '../cluster/cluster.js'
import type { OptionsOf } from './options.js'
import type { Figures } from '../report/library-targets.js'
import { ratiosTable } from '../report/report.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'

const NODES = 3
/** Sampling interval, in seconds. */
const SAMPLE_SECONDS = 5
const MILLION = 1_000_000
/**
 * Ranges of entries in which the cost per proposal is measured. Each spans several samples, so that one outlier doesn't
 * decide the result.
 */
const EARLY = { from: 0.1 * MILLION, to: 0.6 * MILLION }
const LATE = { from: 2.6 * MILLION, to: 3.1 * MILLION }

interface Sample {
  readonly entries: number
  readonly cpuUs: number
  readonly perSecond: number
  readonly p99Us: number
  readonly heapBytes: number
  readonly residentBytes: number
}

export async function soakBenchmark(options: OptionsOf<'soak'>, progress: Progress): Promise<Result> {
  const { directory, store, proposals, proposers: callers, commandBytes } = options
  await using cluster = await Cluster.start({ nodes: NODES, store, directory })
  const samples: Sample[] = []
  for (let entries = 0; entries < proposals;) {
    const { load, spent } = await cluster.loadWithUsage({ callers, commandBytes, seconds: SAMPLE_SECONDS })
    entries += load.operations
    const cpuUs = [...spent.values()].reduce((sum, usage) => sum + usage.cpuUs, 0) / load.operations
    const { heapBytes, residentBytes } = await cluster.request(cluster.leader, 'usage', { afterGc: true })
    samples.push({ entries, cpuUs, perSecond: load.perSecond, p99Us: load.p99Us, heapBytes, residentBytes })
    progress(`${entries} of ${proposals}: ${cpuUs.toFixed(1)} µs each, heap ${(heapBytes / 2 ** 20).toFixed(1)} MiB`)
  }
  const figures = soakFigures(samples)
  return {
    notes: [`Three processes on one machine, ${store} store, ${callers} proposers, ${commandBytes} B per command.`],
    tables: [
      {
        title: 'CPU time and memory by log length',
        columns: ['entries', 'CPU µs per proposal, all nodes', 'proposals/s', 'p99 µs', 'heap MiB', 'resident MiB'],
        rows: downsample(samples).map((sample) => [
          sample.entries,
          sample.cpuUs,
          sample.perSecond,
          sample.p99Us,
          sample.heapBytes / 2 ** 20,
          sample.residentBytes / 2 ** 20,
        ]),
        chart: { x: 'entries', y: 'CPU µs per proposal, all nodes', series: [] },
      },
      ratiosTable(figures),
    ],
    figures,
  }
}

/** Returns the growth of cost and heap, omitting what the run was too short for. */
export function soakFigures(samples: readonly Pick<Sample, 'entries' | 'cpuUs' | 'heapBytes'>[]): Figures {
  const cost = ({ from, to }: typeof EARLY) =>
    median(samples.filter(({ entries }) => entries >= from && entries <= to).map(({ cpuUs }) => cpuUs))
  const afterMillion = samples.find(({ entries }) => entries >= MILLION)
  const last = samples.at(-1)
  const figures: Record<string, number> = {}
  if (last === undefined || afterMillion === undefined) return figures
  if (last.entries >= LATE.to) figures['cost-at-3M-entries-in-that-at-0.1M'] = cost(LATE) / cost(EARLY)
  if (last !== afterMillion) figures['heap-after-soak-in-that-after-1M'] = last.heapBytes / afterMillion.heapBytes
  return figures
}

/** Downsamples to about twenty samples, keeping the first and the last. */
function downsample(samples: readonly Sample[]): readonly Sample[] {
  const step = Math.max(1, Math.ceil(samples.length / 20))
  return samples.filter((_, at) => at % step === 0 || at === samples.length - 1)
}
