// Measures the restart time of a node with a long log and no snapshot: until its log is open and it is listening, and
// until it has replayed the whole log. Each node is a single-node cluster that is killed and restarted, so it waits
// only for its own disk.
import { join } from 'node:path'
import { type Build, buildsOf } from '../cluster/checkouts.js'
import { Clusters } from '../cluster/clusters.js'
import type { OptionsOf } from './options.js'
import { orderForRound, type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Store } from '../cluster/stores.js'
import type { Table } from '../report/report.js'

/** Log length that the target is defined for. */
const USUAL_ENTRIES = 1_000_000

interface Variant extends Build {
  readonly store: Store
  readonly count: number
  /** Time to open the log on each start, in seconds. */
  readonly open: number[]
  /** Time to open and replay it, in seconds. */
  readonly applied: number[]
}

export async function restartBenchmark(options: OptionsOf<'restart'>, progress: Progress): Promise<Result> {
  const { directory, rounds, stores, entries, commandBytes, checkouts } = options
  const builds = stores.flatMap((store) => buildsOf(store, checkouts).map((build) => ({ ...build, store })))
  const variants = entries.flatMap((count) =>
    builds.map((build): Variant => ({ ...build, count, open: [], applied: [] })),
  )
  progress(`writing ${variants.length} logs of up to ${Math.max(...entries)} entries`)
  await using clusters = await Clusters.start(
    variants,
    ({ store, checkout }) => ({ nodes: 1, store, checkout, directory, takesSnapshots: false }),
    (cluster, { count }) => cluster.request(cluster.leader, 'fill', { entries: count, commandBytes }),
  )
  // Only the measured node runs, so that it doesn't compete with another node's compactions.
  for (const { cluster } of clusters.all) await cluster.kill(cluster.leader)
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const { variant, cluster } of orderForRound(clusters.all, round)) {
      const { startMs, readyMs } = await cluster.restart(cluster.leader, { untilReady: true })
      await cluster.kill(cluster.leader)
      variant.open.push(startMs / 1_000)
      variant.applied.push(readyMs / 1_000)
    }
  }
  const judged = clusters.all.find(({ variant }) => variant.store === 'wal' && variant.count === USUAL_ENTRIES)?.cluster
  const why = await judged?.profileRestart(join(directory, 'profiles/restart-wal.cpuprofile'))
  const seconds = (of: Store) =>
    median(variants.find(({ store, count }) => store === of && count === USUAL_ENTRIES)?.open ?? [])
  return {
    notes: [`One node, ${commandBytes} B per command, no snapshot; killed and restarted ${rounds} times.`],
    tables: restartTables(variants),
    figures: { 'restart-with-1M-entries-wal-s': seconds('wal'), 'restart-with-1M-entries-level-s': seconds('level') },
    reasons: { 'restart-with-1M-entries-wal-s': why ?? '' },
  }
}

function restartTables(variants: readonly Variant[]): readonly Table[] {
  const timesTable = (kind: 'open' | 'applied', { title, column }: { title: string; column: string }): Table => ({
    title,
    columns: ['store', 'entries', column, 'shortest', 'longest'],
    rows: variants.map((variant) => [variant.name, variant.count, ...spreadCells(variant[kind])]),
    shownIn: 'summary',
  })
  const ratios = variants.flatMap((variant) =>
    variants
      .filter((other) => isComparedWith(variant, other))
      .map((other) => {
        const perRound = variant.applied.map((seconds, round) => seconds / (other.applied[round] ?? Number.NaN))
        return [variant.name, other.name, variant.count, ...spreadCells(perRound)]
      }),
  )
  const columns = ['store', 'divided by', 'entries', 'median', 'lowest', 'highest']
  return [
    timesTable('open', { title: 'Opening the log', column: 'open s' }),
    timesTable('applied', { title: 'Opening and replaying the log', column: 'open and replay s' }),
    { title: 'Ratios of the time to open and replay, within a round', columns, rows: ratios },
  ].filter(({ rows }) => rows.length > 0)
}

/** Within a checkout, `level` is compared with `wal`. Each store of this checkout is compared with itself in the others. */
function isComparedWith(variant: Variant, other: Variant): boolean {
  if (variant.count !== other.count) return false
  if (variant.checkout === other.checkout) return variant.store === 'level' && other.store === 'wal'
  return variant.name === other.store
}
