// Measures latency with a single sequential proposer, which exposes every hop and durable write. It is compared with the
// machine's lower bound, one durable write plus one round trip, and with the bare programs, which show how close three
// Node processes can get to that bound with a file or with LevelDB.
import { join } from 'node:path'
import { type Baselines, baselineTable, lowerBoundUs, measureBaselines } from '../measure/baselines.js'
import { BareCluster } from '../cluster/bare-cluster.js'
import type { IoTraceCalls } from '../cluster/calls.js'
import { buildsOf } from '../cluster/checkouts.js'
import type { Child } from '../cluster/child.js'
import { Cluster, WARM } from '../cluster/cluster.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import { CAN_PAUSE, Systems } from '../cluster/systems.js'
import type { OptionsOf } from './options.js'
import { orderForRound, Loads, medianRatio, type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { HOPS, hopsOf } from '../measure/hops.js'
import { median } from '../measure/samples.js'
import type { Ratio } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import { BEST_STORE, type Store } from '../cluster/stores.js'

const NODES = 3
const BASELINE_SECONDS = 0.5
/** Unmeasured load after a pause, which leaves timers overdue and the processor's caches cold. */
const SETTLE_SECONDS = 0.4
const BARE = 'bare-node'
const BARE_LEVEL = 'bare-level'

type Options = OptionsOf<'latency'>
type Build = { readonly name: string; readonly checkout: string; readonly store: Store }
type Hops = ReturnType<typeof hopsOf>

export async function latencyBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, stores, commandBytes, checkouts } = options
  const builds = [...new Set(stores)].flatMap((store) => buildsOf(store, checkouts).map((each) => ({ ...each, store })))
  const names = [...(stores.includes('level') ? [BARE_LEVEL] : []), ...builds.map(({ name }) => name), BARE]
  const lone = { callers: 1, seconds, commandBytes }
  await using systems = new Systems((name: string) => startSystem(name, builds, directory))
  for (const name of names) {
    await systems.start(name, options, async ({ cluster }) => {
      progress(`${name} starts and warms up for ${warmUpSeconds} s`)
      if (cluster instanceof Cluster) await cluster.warmUp(warmUpSeconds, { commandBytes })
      else await cluster.load({ callers: WARM.callers, seconds: warmUpSeconds, commandBytes })
    })
  }
  const inTurn = (name: string, measure: (cluster: Cluster | BareCluster) => Promise<void>) =>
    systems.resume(name, async ({ cluster }) => {
      await cluster.load({ ...lone, seconds: SETTLE_SECONDS })
      if (cluster instanceof Cluster) await findLeader(cluster, (line) => progress(`${name} ${line}`))
      await measure(cluster)
    })
  const anchors: Baselines[] = []
  const loads = new Loads('One proposer', ['store'])
  for (let round = 1; round <= rounds; round += 1) {
    anchors.push(await measureBaselines({ directory, sizeBytes: commandBytes, seconds: BASELINE_SECONDS }))
    for (const name of orderForRound(names, round)) {
      await inTurn(name, async (cluster) => loads.add([name], await cluster.load(lone)))
    }
    const medians = names.map((name) => `${name} ${loads.of(name).at(-1)?.p50Us.toFixed(0)}`)
    progress(`round ${round} of ${rounds}, p50 µs: ${medians.join(', ')}`)
  }
  const hops = new Map<string, Hops>()
  for (const name of [...builds.filter(({ store }) => store === BEST_STORE).map((each) => each.name), BARE]) {
    await inTurn(name, async (cluster) => {
      hops.set(name, await traceHops(cluster, options))
      if (name !== BEST_STORE || !(cluster instanceof Cluster)) return
      const file = join(directory, 'profiles/latency.cpuprofile')
      progress(await cluster.profile(file, () => cluster.load(lone), { waitsFor: 'the disk and the followers' }))
    })
  }
  const { table, figures } = multiplesOf(names, loads, anchors)
  return {
    notes: [
      `Three processes on one machine, ${commandBytes} B per command; medians of ${rounds} rounds of ${seconds} s.`,
      CODEC_NOTE,
      `${BARE} is three processes without the library that only send, write with O_DSYNC and count a majority.`,
      ...(names.includes(BARE_LEVEL) ? [`${BARE_LEVEL} is the same with a synced batch of classic-level.`] : []),
      ...(CAN_PAUSE ? ['While one cluster is measured, the others are paused.'] : []),
    ],
    tables: [baselineTable(anchors), loads.table(), table, pairsTable(builds, loads), hopsTable(hops)],
    figures,
  }
}

async function startSystem(name: string, builds: readonly Build[], directory: string) {
  const build = builds.find((each) => each.name === name)
  const cluster = await (build === undefined
    ? BareCluster.start(directory, name === BARE ? BARE : BARE_LEVEL)
    : Cluster.start({ ...build, nodes: NODES, directory }))
  return {
    cluster,
    pause: () => cluster.processes.forEach((child) => child.pause()),
    resume: () => cluster.processes.forEach((child) => child.resume()),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

/** A pause can cause an election, after which the old leader would forward every write. */
async function findLeader(cluster: Cluster, progress: Progress): Promise<void> {
  const { leader } = cluster
  await cluster.waitUntilHealthy()
  if (cluster.leader !== leader) progress('has a new leader, whose code may be cold')
}

/** Works only for logs that write through `node:fs`. */
async function traceHops(cluster: Cluster | BareCluster, { seconds, commandBytes }: Options): Promise<Hops> {
  const processes = cluster.processes as readonly unknown[] as readonly Child<IoTraceCalls>[]
  await Promise.all(processes.map((each) => each.request('beginMoments', {})))
  await cluster.load({ callers: 1, seconds: 3 * seconds, commandBytes })
  const [leader = [], ...followers] = await Promise.all(processes.map((each) => each.request('endMoments', {})))
  const calls = hopsOf(leader, followers, commandBytes)
  // Discard the first half, during which V8 is still compiling the tracing code.
  return calls.slice(calls.length / 2)
}

function multiplesOf(names: readonly string[], loads: Loads, anchors: readonly Baselines[]) {
  const least = anchors.map(lowerBoundUs)
  const bareP50 = loads.of(BARE).map(({ p50Us }) => p50Us)
  const rows = names.map((name) => {
    const p50 = loads.of(name).map(({ p50Us }) => p50Us)
    const p99 = loads.of(name).map(({ p99Us }) => p99Us)
    return [name, medianRatio(p50, least), medianRatio(p99, least), medianRatio(p50, bareP50)] as const
  })
  const [, p50 = Number.NaN, p99 = Number.NaN, inBare = Number.NaN] = rows.find(([name]) => name === BEST_STORE) ?? []
  const columns = ['store', 'p50', 'p99', `p50 ÷ that of ${BARE}`]
  return {
    table: { title: 'Latency ÷ (A + R), within a round', columns, rows },
    figures: {
      'one-proposer-p50-in-bare-node': inBare,
      'one-proposer-p50-in-A+R': p50,
      'one-proposer-p99-in-A+R': p99,
    },
  }
}

/** Compares each store with its bare program, and with itself in the other checkouts. */
export function pairsTable(builds: readonly Omit<Build, 'checkout'>[], loads: Loads): Table {
  const pairs = [
    ...builds.map(({ name, store }): Ratio => [name, store === 'level' ? BARE_LEVEL : BARE]),
    ...builds.filter(({ name, store }) => name !== store).map(({ name, store }): Ratio => [store, name]),
  ]
  const rows = pairs.map(([ours, theirs]) => {
    const ratios = loads.of(ours).map(({ p50Us }, round) => p50Us / (loads.of(theirs)[round]?.p50Us ?? Number.NaN))
    return [ours, theirs, ...spreadCells(ratios)]
  })
  return {
    title: 'Ratios of p50 within a round',
    columns: ['store', 'divided by', 'median', 'lowest', 'highest'],
    rows,
  }
}

function hopsTable(traced: ReadonlyMap<string, Hops>): Table {
  const columns = [...traced.values()]
  const rowOf = (name: string, usOf: (hops: readonly number[]) => number) => [
    name,
    ...columns.map((calls) => median(calls.map(usOf))),
  ]
  return {
    title: "One write, hop by hop, µs (medians, which don't add up)",
    columns: ['hop', ...traced.keys()],
    rows: [
      ...HOPS.map((hop, at) => rowOf(hop, (hops) => hops[at] ?? Number.NaN)),
      rowOf('the whole write, with tracing on', (hops) => hops.reduce((sum, us) => sum + us)),
    ],
  }
}
