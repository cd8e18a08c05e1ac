// Measures the restart time of a node with a long log and no snapshot: until its log is open and it is listening, and
// until it has replayed the whole log. Each node is a single-node cluster that is killed and restarted, so it waits
// only for its own disk.
import { join } from 'node:path'
import { Clusters } from '../cluster/clusters.js'
import type { OptionsOf } from './options.js'
import { orderForRound, type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Store } from '../cluster/stores.js'

/** Log length that the target is defined for. */
const USUAL_ENTRIES = 1_000_000
/** The only round that waits for the full replay, because replaying takes much longer than opening. */
const REPLAYED_ROUND = 1

interface Variant {
  readonly store: Store
  readonly count: number
  /** Time to open the log on each start, in seconds. */
  readonly open: number[]
  readonly applied: number[]
}

export async function restartBenchmark(options: OptionsOf<'restart'>, progress: Progress): Promise<Result> {
  const { directory, rounds, stores, entries, commandBytes } = options
  const variants = entries.flatMap((count) => stores.map((store): Variant => ({ store, count, open: [], applied: [] })))
  progress(`${variants.length} logs of up to ${Math.max(...entries)} entries are written`)
  await using clusters = await Clusters.start(
    variants,
    ({ store }) => ({ nodes: 1, store, directory, takesSnapshots: false }),
    (cluster, { count }) => cluster.request(cluster.leader, 'fill', { entries: count, commandBytes }),
  )
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const { variant, cluster } of orderForRound(clusters.all, round)) {
      await cluster.kill(cluster.leader)
      const { startMs, readyMs } = await cluster.restart(cluster.leader, { untilReady: round === REPLAYED_ROUND })
      variant.open.push(startMs / 1_000)
      if (round === REPLAYED_ROUND) variant.applied.push(readyMs / 1_000)
    }
  }
  const judged = clusters.all.find(({ variant }) => variant.store === 'wal' && variant.count === USUAL_ENTRIES)?.cluster
  await judged?.kill(judged.leader)
  const why = await judged?.profileRestart(join(directory, 'profiles/restart-wal.cpuprofile'))
  const rows = variants.map(({ store, count, open, applied }) => [store, count, ...spreadCells(open), median(applied)])
  const columns = ['store', 'entries', 'open s', 'shortest', 'longest', 'all applied, once, s']
  const seconds = (of: Store) =>
    median(variants.find(({ store, count }) => store === of && count === USUAL_ENTRIES)?.open ?? [])
  return {
    notes: [`One node, ${commandBytes} B a command, no snapshot; killed and started again ${rounds} times.`],
    tables: [{ title: 'Start with a long log', columns, rows }],
    figures: { 'restart-with-1M-entries-wal-s': seconds('wal'), 'restart-with-1M-entries-level-s': seconds('level') },
    reasons: { 'restart-with-1M-entries-wal-s': why ?? '' },
  }
}
