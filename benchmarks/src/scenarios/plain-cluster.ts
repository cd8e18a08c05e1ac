// Measures three members with a small state from `createStateMachine`, in turns with those of other checkouts: the CPU
// time of a write, the time until a restarted member is ready, and failover.
import { buildsOf } from '../cluster/checkouts.js'
import type { Cluster } from '../cluster/cluster.js'
import { Clusters } from '../cluster/clusters.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Ratio, type Rows, turnTables } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import { failover } from './failover.js'
import type { OptionsOf } from './options.js'

const NODES = 3
const SYSTEM = 'helios'
const STATE = { keys: null, valueBytes: 0, isPlain: true }
/** What a restarted member replays after its snapshot. */
const REPLAYED = { entries: 1_000, commandBytes: 256 }

type Options = OptionsOf<'plain-cluster'>

interface Measurement {
  readonly name: Options['clusterRows'][number]
  readonly title: string
  readonly measure: (cluster: Cluster, options: Options) => Promise<Rows>
}

/** The writes come first, because a restart leaves a process cold. */
const MEASUREMENTS: readonly Measurement[] = [
  { name: 'writes', title: 'CPU time per write, µs', measure: measureWrites },
  { name: 'restarts', title: 'Restart of a follower, ms', measure: measureRestarts },
  { name: 'failover', title: 'Failover, ms', measure: measureFailover },
]

export async function plainClusterBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { checkouts, directory, store, rounds, warmUpSeconds, clusterRows } = options
  const builds = buildsOf(SYSTEM, checkouts)
  await using clusters = await Clusters.start(
    builds,
    ({ checkout }) => ({ nodes: NODES, store, directory, checkout, state: STATE }),
    (cluster) => cluster.warmUp(warmUpSeconds),
  )
  const systems = clusters.all.map(({ variant: { name }, cluster }) => ({ name, cluster }))
  const ratios = builds.slice(1).map(({ name }): Ratio => [SYSTEM, name])
  const tables: Table[] = []
  for (const { title, measure } of MEASUREMENTS.filter(({ name }) => clusterRows.includes(name))) {
    const turns = await inTurns(systems, { rounds, progress }, ({ cluster }) => measure(cluster, options))
    tables.push(...turnTables(title, turns, ratios))
  }
  return {
    notes: [`Three processes on one machine, store ${store}; a result has five fields; ${rounds} rounds.`, CODEC_NOTE],
    tables,
  }
}

async function measureWrites(cluster: Cluster, { proposers, seconds }: Options): Promise<Rows> {
  const rows: Rows = {}
  for (const callers of proposers) {
    await cluster.waitUntilHealthy()
    const { load, spent } = await cluster.loadWithUsage({ callers, seconds })
    if (load.failure !== null) throw new Error(`${load.failed} writes failed, the first with: ${load.failure}`)
    const totalUs = [...spent.values()].reduce((sum, { cpuUs }) => sum + cpuUs, 0)
    rows[`${callers} in flight, all members`] = totalUs / load.operations
    rows[`${callers} in flight, the leader`] = (spent.get(cluster.leader)?.cpuUs ?? Number.NaN) / load.operations
  }
  return rows
}

async function measureRestarts(cluster: Cluster): Promise<Rows> {
  return {
    'ready after a stop': await restartFollower(cluster, { isClean: true }),
    'ready after a kill': await restartFollower(cluster, { isClean: false }),
  }
}

async function measureFailover(cluster: Cluster): Promise<Rows> {
  return { 'until a write commits': await failover(cluster, 'kill') }
}

/** Resolves with the time from the follower's `start` until it is ready, in ms. */
async function restartFollower(cluster: Cluster, { isClean }: { readonly isClean: boolean }): Promise<number> {
  const [id = ''] = cluster.followers
  // A snapshot gives every checkout the same log to replay, however many writes it has managed.
  await cluster.request(id, 'firstCommit', {})
  await cluster.request(id, 'snapshot', {})
  await cluster.request(id, 'fill', REPLAYED)
  if (isClean) await cluster.request(id, 'stop', {})
  await cluster.kill(id)
  const { readyMs } = await cluster.restart(id, { untilReady: true })
  await cluster.waitUntilHealthy()
  return readyMs
}
