// Measures the cost of cluster size, by running the same load on clusters of several sizes. All nodes share one
// machine's CPUs.
import { Clusters } from '../cluster/clusters.js'
import type { Figures } from '../report/library-targets.js'
import type { OptionsOf } from './options.js'
import { orderForRound, Loads, medianRatio, type Progress, type Result } from '../measure/rounds.js'

const USUAL = 3

export async function nodesBenchmark(options: OptionsOf<'nodes'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, store, nodes, proposers: callers, commandBytes } = options
  const loads = new Loads('Throughput by cluster size', ['nodes'])
  await using clusters = await Clusters.start(
    nodes,
    (count) => ({ nodes: count, store, directory }),
    (cluster) => cluster.warmUp(warmUpSeconds, { callers, commandBytes }),
  )
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const { variant: count, cluster } of orderForRound(clusters.all, round)) {
      loads.add([count], await cluster.load({ callers, seconds, commandBytes }))
    }
  }
  const rates = (count: number) => loads.of(count).map(({ perSecond }) => perSecond)
  const ratio = (count: number) => medianRatio(rates(count), rates(USUAL))
  const figures: Figures = {
    'throughput-of-1-node-in-that-of-3': ratio(1),
    'throughput-of-5-nodes-in-that-of-3': ratio(5),
    'throughput-of-7-nodes-in-that-of-3': ratio(7),
  }
  const rows = nodes.map((count) => [count, ratio(count)])
  return {
    notes: [
      `One machine, ${store} store, ${callers} proposers, ${commandBytes} B per command; medians of ${rounds} rounds.`,
    ],
    tables: [loads.table(), { title: 'Throughput relative to three nodes', columns: ['nodes', 'ratio'], rows }],
    figures,
  }
}
