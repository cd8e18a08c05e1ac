// Measures how long a node that missed many writes takes to catch up from a snapshot while writes continue, and the
// impact on writers. Uses three processes over TCP and a large key-value state, with the load in the leader's process.
import { setTimeout as wait } from 'node:timers/promises'
import { Cluster } from '../cluster/cluster.js'
import type { Load } from '../measure/load.js'
import type { OptionsOf } from './options.js'
import type { Cell } from '../report/report.js'
import type { Progress, Result } from '../measure/rounds.js'

const NODES = 3
/** Number of proposers that generate the writes while the node is down. */
const FILLING_PROPOSERS = 256
const MAX_SECONDS = 600
/**
 * The node counts as caught up when it lags by at most this many entries, which may simply be in flight at this load.
 */
const CAUGHT_UP_ENTRIES = 1_000
/** Interval for polling the node's progress, in ms. */
const POLL_MS = 50

export async function catchUpBenchmark(options: OptionsOf<'catch-up'>, progress: Progress): Promise<Result> {
  const { store, directory, commandBytes, keys, proposers: callers, seconds } = options
  const state = { keys: 0, valueBytes: commandBytes }
  await using cluster = await Cluster.start({ nodes: NODES, store, directory, state })
  const laggingId = cluster.followers[0] ?? ''
  const measured = { callers, commandBytes, keys }
  await cluster.kill(laggingId)
  const { commitIndex: began, currentTerm } = await cluster.status(cluster.leader)
  await missWrites(cluster, options, progress)
  progress(`${seconds} s of ${callers} proposers while the node is down`)
  const before = await cluster.load({ ...measured, seconds })
  progress(`${laggingId} restarts`)
  const load = cluster.load({ ...measured, seconds: MAX_SECONDS })
  const missed = await cluster.status(cluster.leader)
  const leaderBytes = await residentBytes(cluster, cluster.leader)
  const since = performance.now()
  await cluster.restart(laggingId, { untilReady: false })
  const caughtUp = await untilCaughtUp(cluster, laggingId)
  const catchUpSeconds = (performance.now() - since) / 1_000
  const { receivingMs } = await cluster.request(laggingId, 'usage', { afterGc: false })
  await cluster.request(cluster.leader, 'endLoad', {})
  const during = await load
  progress(`${seconds} s of ${callers} proposers with all three`)
  const after = await cluster.load({ ...measured, seconds })
  const elections = (await cluster.status(cluster.leader)).currentTerm - currentTerm
  const stateBytes = Math.min(keys, missed.commitIndex) * commandBytes
  const mib = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MiB`
  const extra = { leader: caughtUp.leaderBytes - leaderBytes, node: caughtUp.nodeBytes - stateBytes }
  const way =
    caughtUp.snapshotIndex > began
      ? `by a snapshot, which took ${(receivingMs / 1_000).toFixed(1)} s to arrive`
      : 'by the log'
  return {
    notes: [
      `Three processes on one machine, ${store} store, ${callers} proposers in the leader's process, ${commandBytes} B per value.`,
      `One node missed ${missed.commitIndex - began} writes to ${keys} keys, and caught up in ${catchUpSeconds.toFixed(1)} s ${way}.`,
      `Elections meanwhile: ${elections}. Memory: the leader ${mib(extra.leader)} more than before, the node ${mib(extra.node)} on top of its state of ${mib(stateBytes)}.`,
    ],
    tables: [{ title: 'Write latency during catch-up', columns: COLUMNS, rows: rows({ before, during, after }) }],
  }
}

async function missWrites(
  cluster: Cluster,
  { writes, keys, commandBytes }: OptionsOf<'catch-up'>,
  progress: Progress,
): Promise<void> {
  progress(`a node is killed, and misses ${writes} writes of ${commandBytes} B to ${keys} keys`)
  const { commitIndex: began } = await cluster.status(cluster.leader)
  for (let missed = 0; missed < writes;) {
    await cluster.load({ callers: FILLING_PROPOSERS, seconds: 1, commandBytes, keys })
    missed = (await cluster.status(cluster.leader)).commitIndex - began
    progress(`${missed} of ${writes} writes`)
  }
}

const COLUMNS = ['measured', 'operations/s', 'p50 µs', 'p99 µs', 'p99 ÷ before', 'p99 ÷ after', 'failed']

function rows({ before, during, after }: Readonly<Record<'before' | 'during' | 'after', Load>>): Cell[][] {
  const row = (what: string, load: Load) => {
    const { perSecond, p50Us, p99Us, failed } = load
    return [what, perSecond, p50Us, p99Us, p99Us / before.p99Us, p99Us / after.p99Us, failed]
  }
  return [row('before, with the node down', before), row('during catch-up', during), row('after catch-up', after)]
}

async function residentBytes(cluster: Cluster, id: string): Promise<number> {
  return (await cluster.request(id, 'usage', { afterGc: false })).residentBytes
}

/**
 * Waits until the node has applied nearly all committed entries. Resolves with its snapshot index, and the peak memory
 * of the node and the leader.
 */
async function untilCaughtUp(cluster: Cluster, laggingId: string) {
  let leaderBytes = 0
  let nodeBytes = 0
  for (;;) {
    const [leader, node] = await Promise.all([cluster.status(cluster.leader), cluster.status(laggingId)])
    leaderBytes = Math.max(leaderBytes, await residentBytes(cluster, cluster.leader))
    nodeBytes = Math.max(nodeBytes, await residentBytes(cluster, laggingId))
    if (node.lastApplied >= leader.commitIndex - CAUGHT_UP_ENTRIES) {
      return { snapshotIndex: node.snapshotIndex, leaderBytes, nodeBytes }
    }
    await wait(POLL_MS)
  }
}
