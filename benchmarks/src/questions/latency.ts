// Measures latency with a single sequential proposer, which exposes every hop and durable write. The result is a
// multiple of the machine's lower bound: one durable write plus one round trip, measured just before. bare-node shows
// how close three Node processes can get to that bound.
import { join } from 'node:path'
import { type Baselines, baselineTable, lowerBoundUs, measureBaselines } from '../measure/baselines.js'
import { BareCluster } from '../cluster/bare-cluster.js'
import type { IoTraceCalls } from '../cluster/calls.js'
import type { Child } from '../cluster/child.js'
import { type Cluster, WARM } from '../cluster/cluster.js'
import { Clusters } from '../cluster/clusters.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { OptionsOf } from './options.js'
import { orderForRound, Loads, medianRatio, type Progress, type Result } from '../measure/rounds.js'
import { HOPS, hopsOf } from '../measure/hops.js'
import { median } from '../measure/samples.js'
import type { Table } from '../report/report.js'
import { BEST_STORE } from '../cluster/stores.js'

const NODES = 3
const BASELINE_SECONDS = 0.5
const BARE = 'bare-node'

export async function latencyBenchmark(options: OptionsOf<'latency'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, stores, commandBytes } = options
  const anchors: Baselines[] = []
  const loads = new Loads('One proposer', ['store'])
  await using clusters = await Clusters.start(
    stores,
    (store) => ({ nodes: NODES, store, directory }),
    (cluster) => cluster.warmUp(warmUpSeconds, { commandBytes }),
  )
  await using bare = await BareCluster.start(directory)
  await bare.load({ callers: WARM.callers, seconds: warmUpSeconds, commandBytes })
  const all = [...clusters.all, { variant: BARE, cluster: bare }]
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}: bare writes and round trips, then one proposer`)
    anchors.push(await measureBaselines({ directory, sizeBytes: commandBytes, seconds: BASELINE_SECONDS }))
    for (const { variant: store, cluster } of orderForRound(all, round))
      loads.add([store], await cluster.load({ callers: 1, seconds, commandBytes }))
  }
  const hops = await hopsTable(all, options)
  const best = clusters.all.find(({ variant }) => variant === BEST_STORE)?.cluster
  const why = await best?.profile(
    join(directory, 'profiles/latency.cpuprofile'),
    () => best.load({ callers: 1, seconds, commandBytes }),
    { waitsFor: 'the disk and the followers' },
  )
  const least = anchors.map(lowerBoundUs)
  const bareP50 = loads.of(BARE).map(({ p50Us }) => p50Us)
  const rows = all.map(({ variant: store }) => {
    const p50 = loads.of(store).map(({ p50Us }) => p50Us)
    const p99 = loads.of(store).map(({ p99Us }) => p99Us)
    return [store, medianRatio(p50, least), medianRatio(p99, least), medianRatio(p50, bareP50)] as const
  })
  const [, p50 = Number.NaN, p99 = Number.NaN, inBare = Number.NaN] = rows.find(([store]) => store === BEST_STORE) ?? []
  return {
    notes: [
      `Three processes on one machine, ${commandBytes} B a command; medians of ${rounds} rounds of ${seconds} s.`,
      CODEC_NOTE,
      `${BARE} is three processes without the library that only send, write with O_DSYNC and count a majority.`,
    ],
    tables: [
      baselineTable(anchors),
      loads.table(),
      {
        title: 'As a multiple of A + R of the same round',
        columns: ['store', 'p50', 'p99', `p50 in that of ${BARE}`],
        rows,
      },
      hops,
    ],
    figures: {
      'one-proposer-p50-in-bare-node': inBare,
      'one-proposer-p50-in-A+R': p50,
      'one-proposer-p99-in-A+R': p99,
    },
    reasons: why === undefined ? {} : { 'one-proposer-p50-in-bare-node': why },
  }
}

/** Builds the hop-by-hop latency table. Works only for logs that write through `node:fs`. */
async function hopsTable(
  all: readonly { readonly variant: string; readonly cluster: Cluster | BareCluster }[],
  { seconds, commandBytes }: OptionsOf<'latency'>,
): Promise<Table> {
  const followed = all.filter(({ variant }) => variant === BEST_STORE || variant === BARE)
  const columns: (readonly (readonly number[])[])[] = []
  for (const { cluster } of followed) {
    const processes = cluster.processes as readonly unknown[] as readonly Child<IoTraceCalls>[]
    await Promise.all(processes.map((each) => each.request('beginMoments', {})))
    await cluster.load({ callers: 1, seconds: 3 * seconds, commandBytes })
    const [leader = [], ...followers] = await Promise.all(processes.map((each) => each.request('endMoments', {})))
    const calls = hopsOf(leader, followers, commandBytes)
    // Discard the first half, during which V8 is still compiling the tracing code.
    columns.push(calls.slice(calls.length / 2))
  }
  const rowOf = (name: string, usOf: (hops: readonly number[]) => number) => [
    name,
    ...columns.map((calls) => median(calls.map(usOf))),
  ]
  return {
    title: "One write, hop by hop, µs (medians, which don't add up)",
    columns: ['hop', ...followed.map(({ variant }) => variant)],
    rows: [
      ...HOPS.map((hop, at) => rowOf(hop, (hops) => hops[at] ?? Number.NaN)),
      rowOf('the whole write, with tracing on', (hops) => hops.reduce((sum, us) => sum + us)),
    ],
  }
}
