// Measures the impact on writers while the leader snapshots a large state: snapshot throughput, event loop stalls and
// the increase in p99 commit latency. Because a snapshot yields to writers, its throughput is also measured without
// load, and compared with raw disk throughput.
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { Cluster } from '../cluster/cluster.js'
import type { Load } from '../measure/load.js'
import { longFileRate } from '../measure/long-file.js'
import type { OptionsOf } from './options.js'
import { type Progress, type Result, spreadCells } from '../measure/rounds.js'

const NODES = 3
const MAX_SECONDS = 600
/** Time for a node to become idle after a load, in ms. */
const SETTLE_MS = 500

interface Round {
  readonly before: Load
  readonly during: Load
  /** Snapshot throughput under load, in MB/s. `rateAlone` is the same without load. */
  readonly rate: number
  readonly rateAlone: number
  /** Raw disk throughput, without the library. */
  readonly rateOfDisk: number
}

export async function snapshotBenchmark(options: OptionsOf<'snapshot'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, store, keys, proposers: callers, commandBytes } = options
  const state = { keys, valueBytes: commandBytes }
  await using cluster = await Cluster.start({ nodes: NODES, store, directory, state, takesSnapshots: false })
  const load = { callers, commandBytes, keys, watchesStalls: true }
  await cluster.warmUp(warmUpSeconds, load)
  const taken: Round[] = []
  /** Takes a snapshot under load. Requires new writes since the previous snapshot. */
  const snapshotUnderLoad = async () => {
    const during = cluster.load({ ...load, seconds: MAX_SECONDS })
    const rate = await snapshotRate(cluster)
    await cluster.request(cluster.leader, 'endLoad', {})
    return { during: await during, rate }
  }
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    const before = await cluster.load({ ...load, seconds })
    const loaded = { before, ...(await snapshotUnderLoad()) }
    await wait(SETTLE_MS)
    const rateAlone = await snapshotRate(cluster)
    taken.push({ ...loaded, rateAlone, rateOfDisk: await longFileRate(directory, keys * commandBytes) })
  }
  await cluster.load({ ...load, seconds })
  const why = await cluster.profile(join(directory, 'profiles/snapshot.cpuprofile'), snapshotUnderLoad, {
    waitsFor: 'the disk and the followers',
  })
  return { ...result(options, taken), reasons: { 'snapshot-of-1M-keys-longest-stall-ms': why } }
}

async function snapshotRate(cluster: Cluster): Promise<number> {
  const { sizeBytes, seconds } = await cluster.request(cluster.leader, 'snapshot', {})
  return sizeBytes / 1e6 / seconds
}

function result({ store, keys, proposers, commandBytes }: OptionsOf<'snapshot'>, rounds: readonly Round[]): Result {
  const of = (pick: (round: Round) => number) => spreadCells(rounds.map(pick))
  const rateAlone = of((round) => round.rateAlone)
  const stall = of(({ during }) => during.stallMs)
  const ratio = of(({ before, during }) => during.p99Us / before.p99Us)
  const rows = [
    ['snapshot rate when idle, MB/s', ...rateAlone],
    ['rate of a bare program that writes the same way, MB/s', ...of(({ rateOfDisk }) => rateOfDisk)],
    ['snapshot rate under load, MB/s', ...of(({ rate }) => rate)],
    ['longest stall of the event loop, ms', ...stall],
    ['longest stall without a snapshot, ms', ...of(({ before }) => before.stallMs)],
    ['commit p99 during the snapshot, µs', ...of(({ during }) => during.p99Us)],
    ['commit p99 before the snapshot, µs', ...of(({ before }) => before.p99Us)],
    ['commit p99, during ÷ before', ...ratio],
    ['commits/s during the snapshot', ...of(({ during }) => during.perSecond)],
    ['commits/s before the snapshot', ...of(({ before }) => before.perSecond)],
  ]
  return {
    notes: [
      `Three processes on one machine, ${store} store, ${proposers} proposers; ${keys} keys of ${commandBytes} B; the leader snapshots, ${rounds.length} rounds.`,
    ],
    tables: [{ title: 'A snapshot under load', columns: ['measured', 'median', 'lowest', 'highest'], rows }],
    figures: {
      'snapshot-of-1M-keys-MB/s': rateAlone[0],
      'snapshot-of-1M-keys-longest-stall-ms': stall[0],
      'snapshot-of-1M-keys-p99-in-that-before': ratio[0],
    },
  }
}
