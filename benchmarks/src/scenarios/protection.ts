// Measures the cost of authentication and encryption between nodes, by running the same load on one cluster per
// security mode. CPU time is the figure to trust on a busy machine.
import type { Protection } from '../cluster/protection.js'
import { Clusters } from '../cluster/clusters.js'
import { orderForRound, Loads, type Progress, type Result, spreadCells } from '../measure/rounds.js'
import type { OptionsOf } from './options.js'

/** Results of one round. */
interface Measured {
  readonly perSecond: number
  /** CPU time per proposal, summed over all nodes. */
  readonly processorUs: number
}

export async function protectionBenchmark(options: OptionsOf<'protection'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, store, protections, proposers, commandBytes } = options
  const loads = new Loads('Throughput by transport security', ['security', 'proposers'])
  const measured = new Map<string, Measured[]>()
  await using clusters = await Clusters.start(
    protections,
    (protection) => ({ nodes: 3, store, directory, protection }),
    (cluster) => cluster.warmUp(warmUpSeconds, { commandBytes }),
  )
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const callers of proposers) {
      for (const { variant: protection, cluster } of orderForRound(clusters.all, round)) {
        const { load, spent } = await cluster.loadWithUsage({ callers, seconds, commandBytes })
        loads.add([protection, callers], load)
        const cpuUs = [...spent.values()].reduce((sum, usage) => sum + usage.cpuUs, 0)
        const key = `${protection} ${callers}`
        const { perSecond, operations } = load
        measured.set(key, [...(measured.get(key) ?? []), { perSecond, processorUs: cpuUs / operations }])
      }
    }
  }
  const of = (protection: Protection, callers: number) => measured.get(`${protection} ${callers}`) ?? []
  const rows = protections
    .filter((protection) => protection !== 'plain')
    .flatMap((protection) =>
      proposers.map((callers) => [protection, callers, ...ratios(of(protection, callers), of('plain', callers))]),
    )
  return {
    notes: [
      `Three processes on one machine, ${store} store, ${commandBytes} B per command; medians of ${rounds} rounds of ${seconds} s.`,
    ],
    tables: [loads.table(), { title: 'Ratio to plain TCP, within a round', columns: RATIO_COLUMNS, rows }],
  }
}

const RATIO_COLUMNS = [
  'security',
  'proposers',
  'throughput',
  'lowest',
  'highest',
  'CPU time per proposal',
  'least',
  'most',
]

/** Returns the median, minimum and maximum of the per-round ratios, first for throughput and then for CPU time. */
function ratios(protectedOnes: readonly Measured[], plain: readonly Measured[]): readonly number[] {
  const each = (pick: (round: Measured) => number) =>
    protectedOnes.map((one, round) => pick(one) / (plain[round] === undefined ? Number.NaN : pick(plain[round])))
  return [...spreadCells(each(({ perSecond }) => perSecond)), ...spreadCells(each(({ processorUs }) => processorUs))]
}
