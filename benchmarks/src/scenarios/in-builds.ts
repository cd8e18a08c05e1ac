// Measures a warm cluster of three processes in turns with those of other checkouts.
import { buildsOf } from '../cluster/checkouts.js'
import type { Cluster, ClusterOptions } from '../cluster/cluster.js'
import { Clusters } from '../cluster/clusters.js'
import { BEST_STORE } from '../cluster/stores.js'
import type { Progress } from '../measure/rounds.js'
import { inTurns, type Ratio, type Rows, turnTables } from '../measure/turns.js'
import type { Table } from '../report/report.js'

const NODES = 3
const SYSTEM = 'helios'

interface Options extends Pick<ClusterOptions, 'directory' | 'largestCommandBytes'> {
  readonly title: string
  readonly checkouts: readonly string[]
  readonly rounds: number
  readonly warmUpSeconds: number
  readonly progress: Progress
}

/** Resolves with the tables, and with a function that returns this checkout's figure of a row in each round. */
export async function inBuilds(
  { title, checkouts, rounds, warmUpSeconds, progress, ...place }: Options,
  measure: (cluster: Cluster) => Promise<Rows>,
): Promise<{ readonly tables: readonly Table[]; readonly own: (label: string) => readonly number[] }> {
  const builds = buildsOf(SYSTEM, checkouts)
  await using clusters = await Clusters.start(
    builds,
    ({ checkout }) => ({ ...place, nodes: NODES, store: BEST_STORE, checkout }),
    (cluster) => cluster.warmUp(warmUpSeconds),
  )
  const systems = clusters.all.map(({ variant: { name }, cluster }) => ({ name, cluster }))
  const turns = await inTurns(systems, { rounds, progress }, ({ cluster }) => measure(cluster))
  const ratios = builds.slice(1).map(({ name }): Ratio => [SYSTEM, name])
  const own = (label: string) => (turns.get(SYSTEM) ?? []).map((rows) => rows[label] ?? Number.NaN)
  return { tables: turnTables(title, turns, ratios), own }
}
