// Measures three members with a small state from `createStateMachine`, in turns with those of other checkouts: the CPU
// time of a write by each path, the time until a restarted member is ready, and failover.
//
// The members use `walStorage`, TCP and the default codec. The state is a `Map` of 100 accounts. A command has five
// fields, and returns its account, which has five too. Each row has new clusters, which warm up with its kind of write.
//
// - `plain`, `session`, `date` and `key` write with `node.propose`, through one session for each member, with a `Date`
//   in each result, and with an idempotency key. Keys expire after 3 s so that the session table doesn't fill up, and
//   their removal counts too.
// - `restarts` runs from a follower's `start()` until its `ready()` resolves. It has a snapshot and 1,000 later
//   entries.
// - `failover` runs from SIGKILL of the leader until a write through another member is acknowledged.
import { WRITE_PATHS, type WritePath } from '../cluster/accounts.js'
import { buildsOf } from '../cluster/checkouts.js'
import { type Cluster, WARM } from '../cluster/cluster.js'
import { Clusters } from '../cluster/clusters.js'
import type { Load } from '../measure/load.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Ratio, type Rows, turnTables } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import { failover } from './failover.js'
import type { OptionsOf } from './options.js'

const NODES = 3
const SYSTEM = 'helios'
const STATE = { keys: null, valueBytes: 0, isPlain: true }
/** What a restarted member replays after its snapshot. */
const REPLAYED = { entries: 1_000 }

type Options = OptionsOf<'plain-cluster'>

interface Measurement {
  readonly name: Options['clusterRows'][number]
  readonly title: string
  /** The path that warms up the cluster. */
  readonly path: WritePath
  readonly measure: (cluster: Cluster, options: Options) => Promise<Rows>
}

const WRITE_TITLES: { readonly [P in WritePath]: string } = {
  plain: 'Plain writes',
  session: 'Writes through a session',
  date: 'Writes through a session, with a Date in the result',
  key: 'Writes with an idempotency key',
}

const MEASUREMENTS: readonly Measurement[] = [
  ...WRITE_PATHS.map(
    (path): Measurement => ({
      name: path,
      title: WRITE_TITLES[path],
      path,
      measure: (cluster, options) => measureWrites(cluster, path, options),
    }),
  ),
  { name: 'restarts', title: 'Restart of a follower, ms', path: 'plain', measure: measureRestarts },
  { name: 'failover', title: 'Failover, ms', path: 'plain', measure: measureFailover },
]

export async function plainClusterBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { checkouts, directory, store, rounds, warmUpSeconds, clusterRows } = options
  const builds = buildsOf(SYSTEM, checkouts)
  const ratios = builds.slice(1).map(({ name }): Ratio => [SYSTEM, name])
  const tables: Table[] = []
  for (const { title, path, measure } of MEASUREMENTS.filter(({ name }) => clusterRows.includes(name))) {
    progress(`${title}: each cluster warms up for ${warmUpSeconds} s`)
    // New clusters, because a restart leaves a process cold, and keys expire during the writes that follow them.
    await using clusters = await Clusters.start(
      builds,
      ({ checkout }) => ({ nodes: NODES, store, directory, checkout, state: STATE, codec: 'msgpackCodec' }),
      (cluster) => loadAllMembers(cluster, { path, callers: WARM.callers, seconds: warmUpSeconds }),
    )
    const systems = clusters.all.map(({ variant: { name }, cluster }) => ({ name, cluster }))
    const turns = await inTurns(systems, { rounds, progress }, ({ cluster }) => measure(cluster, options))
    tables.push(...turnTables(title, turns, ratios))
  }
  return {
    notes: [
      `Three processes on one machine, store ${store}, the default codec; ${rounds} rounds.`,
      'Commands and results have five fields. The callers are spread over all members, and CPU time covers all of them.',
    ],
    tables,
  }
}

async function measureWrites(cluster: Cluster, path: WritePath, { proposers, seconds }: Options): Promise<Rows> {
  const rows: Rows = {}
  for (const callers of proposers) {
    await cluster.waitUntilHealthy()
    const { load: loads, spent } = await cluster.withUsage(() => loadAllMembers(cluster, { path, callers, seconds }))
    const usages = [...spent.values()]
    const writes = sumOf(loads, ({ operations }) => operations)
    const fullCollections = sumOf(usages, (usage) => usage.fullCollections)
    rows[`${callers} in flight: CPU µs per write`] = sumOf(usages, ({ cpuUs }) => cpuUs) / writes
    rows[`${callers} in flight: writes/s`] = sumOf(loads, ({ perSecond }) => perSecond)
    rows[`${callers} in flight: full collections per 100,000`] = (fullCollections / writes) * 100_000
  }
  return rows
}

/** Spreads the callers evenly, beginning with the leader. @throws Error if a write fails */
async function loadAllMembers(
  cluster: Cluster,
  request: { readonly path: WritePath; readonly callers: number; readonly seconds: number },
): Promise<readonly Load[]> {
  const ids = [cluster.leader, ...cluster.followers].slice(0, request.callers)
  const callersAt = (position: number) => Math.ceil((request.callers - position) / NODES)
  const loads = await Promise.all(ids.map((id, at) => cluster.load({ ...request, callers: callersAt(at) }, id)))
  const failing = loads.find(({ failure }) => failure !== null)
  if (failing !== undefined) throw new Error(`${failing.failed} writes failed, the first with: ${failing.failure}`)
  return loads
}

function sumOf<T>(items: readonly T[], pick: (item: T) => number): number {
  return items.reduce((sum, item) => sum + pick(item), 0)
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
