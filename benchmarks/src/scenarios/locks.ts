// Measures the cost of a contended `helios-raft/cluster` lock, and checks mutual exclusion while leaders are killed.
// Uses three application processes, over loopback and with disk storage.
import { setTimeout as wait } from 'node:timers/promises'
import { LockCluster } from '../cluster/lock-cluster.js'
import type { Progress, Result } from '../measure/rounds.js'
import type { OptionsOf } from './options.js'

const ALIVE_MS = 2_000
const HOLD_MS = 200

export async function locksBenchmark(options: OptionsOf<'locks'>, progress: Progress): Promise<Result> {
  const cluster = await new LockCluster(ALIVE_MS).start()
  try {
    const costs = []
    for (const waiters of options.waiters) {
      progress(`${waiters} calls wait for one lock`)
      costs.push(await costOf(cluster, waiters))
    }
    const judged = await killLeaders(cluster, options, progress)
    return {
      notes: [`Three processes on one machine. A process is considered dead after ${ALIVE_MS} ms of silence.`],
      tables: [
        { title: 'Contention for one lock', columns: ['calls', 'log entries per grant', 'grants/s'], rows: costs },
        { title: 'Locks while leaders are killed', columns: ['what', 'count'], rows: judged },
      ],
    }
  } finally {
    await cluster.stop()
  }
}

async function costOf(cluster: LockCluster, waiters: number): Promise<readonly number[]> {
  const entries = async (): Promise<number> =>
    Math.max(...[...(await cluster.look()).values()].map((seen) => seen.entries))
  const before = await entries()
  const began = performance.now()
  await cluster.queue(`queue-${waiters}`, waiters)
  const seconds = (performance.now() - began) / 1_000
  return [waiters, ((await entries()) - before) / waiters, waiters / seconds]
}

/** Kills one leader after another while all processes continuously contend for all locks. */
async function killLeaders(
  cluster: LockCluster,
  { locks, kills }: OptionsOf<'locks'>,
  progress: Progress,
): Promise<readonly (readonly [string, number])[]> {
  const cycle = (id: string): void => cluster.send(id, { order: 'cycle', locks, holdMs: HOLD_MS })
  for (const id of cluster.ids) cycle(id)
  for (let kill = 1; kill <= kills; kill += 1) {
    await wait(ALIVE_MS)
    const leader = [...(await cluster.look())].find(([, { isLeader }]) => isLeader)?.[0]
    if (leader === undefined) continue
    progress(`kill ${kill} of ${kills}: ${leader}`)
    await cluster.kill(leader)
    // Wait long enough for the killed process's locks to expire.
    await wait(2 * ALIVE_MS)
    await cluster.startOne(leader)
    cycle(leader)
  }
  await wait(ALIVE_MS)
  return checkGrants(cluster, kills)
}

/** @throws Error if a token was issued twice, or two holders of a lock overlapped */
function checkGrants(cluster: LockCluster, kills: number): readonly (readonly [string, number])[] {
  const all = [...cluster.grants].filter(([lock]) => lock.startsWith('lock-'))
  const grants = all.flatMap(([, each]) => each)
  const repeated = grants.length - new Set(grants.map(({ token }) => token)).size
  const overlaps = all.flatMap(([, each]) => each.filter(({ from }, at) => from < (each[at - 1]?.until ?? 0)))
  const changes = all.map(([, each]) => each.filter(({ id }, at) => at > 0 && id !== each[at - 1]?.id).length)
  if (repeated > 0 || overlaps.length > 0) {
    throw new Error(
      `${repeated} tokens were given twice, and ${overlaps.length} times two held one lock: ${JSON.stringify(overlaps[0])}`,
    )
  }
  return [
    ['leaders killed', kills],
    ['locks that changed hands', changes.filter((count) => count > 0).length],
    ['grants', grants.length],
    ['duplicate fencing tokens', repeated],
    ['overlapping holders', overlaps.length],
  ]
}
