// Measures proposal throughput and latency with each store: three nodes, either in separate processes over TCP or in
// one process over the memory transport. Disk and loopback baselines are included for comparison.
import { type Baselines, baselineTable, measureBaselines } from '../measure/baselines.js'
import { Cluster, type Placement } from '../cluster/cluster.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { OptionsOf } from './options.js'
import { orderForRound, Loads, type Progress, type Result } from '../measure/rounds.js'

const NODES = 3
const BASELINE_SECONDS = 0.5
const COLUMNS = ['placement', 'store', 'bytes', 'proposers']

export async function proposeBenchmark(options: OptionsOf<'propose'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, placements, stores, sizes, proposers } = options
  const loads = new Loads('Proposals', COLUMNS, { x: 'proposers', y: 'operations/s', series: COLUMNS.slice(0, 3) })
  const anchors: Baselines[] = []
  const clusters = placements.flatMap((placement) => stores.map((store) => ({ placement, store })))
  const variants = sizes.flatMap((commandBytes) => proposers.map((callers) => ({ commandBytes, callers })))
  for (let round = 1; round <= rounds; round += 1) {
    anchors.push(await measureBaselines({ directory, sizeBytes: sizes[0] ?? 1, seconds: BASELINE_SECONDS }))
    for (const { placement, store } of orderForRound(clusters, round)) {
      progress(`round ${round} of ${rounds}: ${place(placement)}, ${store} store`)
      await using cluster = await Cluster.start({ nodes: NODES, store, directory, placement })
      await cluster.warmUp(warmUpSeconds)
      for (const { commandBytes, callers } of orderForRound(variants, round)) {
        const load = await cluster.load({ callers, commandBytes, seconds })
        loads.add([place(placement), store, commandBytes, callers], load)
        if (load.failure !== null) progress(`${load.failed} calls failed, the first with: ${load.failure}`)
      }
    }
  }
  const notes = [
    `Three nodes on one machine, the load in the leader's process; medians of ${rounds} rounds of ${seconds} s.`,
    CODEC_NOTE,
    DURABILITY,
  ]
  return { notes, tables: [baselineTable(anchors), loads.table()] }
}

const DURABILITY = 'The memory store is not durable, so its figures are not comparable with those of durable stores.'

function place(placement: Placement): string {
  return placement === 'memory' ? 'one process' : 'three processes'
}
