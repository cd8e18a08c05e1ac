// The scenarios on `RaftNode`, with either store and under client writes: a rolling upgrade in both orders with a
// rollback in between, the rollback of a new cluster, and a rolled-back disk on a node that isn't upgraded yet.
import { Cluster } from './cluster.mjs'
import { copyDisk, PUT_BACK_SETTINGS, putBack } from './put-back.mjs'
import { nameOf, ROOT } from './release.mjs'
import { resultOfCluster } from './results.mjs'

export function upgradeNodeByNode({ previous, ...options }) {
  const passes = [
    { release: ROOT, isLeaderFirst: true },
    { release: previous, isLeaderFirst: true },
    { release: ROOT, isLeaderFirst: false },
  ]
  return runPasses({ ...options, firstRelease: previous, passes })
}

/** The previous release takes over logs and snapshots that only the working tree has written. */
export function rollBackNewCluster({ previous, ...options }) {
  return runPasses({ ...options, firstRelease: ROOT, passes: [{ release: previous, isLeaderFirst: false }] })
}

/**
 * A leader on the working tree repairs a follower on the previous release. The other follower is down meanwhile, so
 * nothing else can catch it up.
 */
export async function repairRolledBackDisk({ directory, previous, store, onStep }) {
  const cluster = new Cluster({ directory, release: previous, settings: { ...PUT_BACK_SETTINGS, store } })
  const [leader, victim, other] = cluster.processes
  const { everyEntries, trailingEntries } = PUT_BACK_SETTINGS.snapshot
  try {
    await cluster.bootstrap()
    await cluster.change(leader, ROOT)
    // First it loses so little that log entries repair it, then so much that it needs a snapshot.
    for (const lostWrites of [1, 2 * (everyEntries + trailingEntries)]) {
      await cluster.transferLeadership(leader)
      const copy = await copyDisk(victim)
      for (const goal = cluster.writes + lostWrites; cluster.writes < goal;) await cluster.newWrite()
      await cluster.compare()
      await putBack(cluster, { victim, copy, alsoKilled: other })
      onStep(`${victim.id} was rolled back by ${lostWrites} or more writes, and has caught up`)
    }
    await cluster.finish()
    return resultOfCluster(cluster)
  } finally {
    cluster.end()
  }
}

/** Bootstraps a cluster on `firstRelease`. Each pass then moves all nodes to its release, one at a time. */
async function runPasses({ directory, firstRelease, passes, store, secondsEach, onStep }) {
  const cluster = new Cluster({ directory, release: firstRelease, settings: { store } })
  try {
    await cluster.bootstrap()
    for (const { release, isLeaderFirst } of passes) {
      const leader = await cluster.leader()
      const followers = cluster.processes.filter((process) => process !== leader)
      for (const process of isLeaderFirst ? [leader, ...followers] : [...followers, leader]) {
        // A stopping leader transfers leadership. Give it back, or no node would ever follow a leader on a later
        // release.
        await cluster.transferLeadership(leader)
        await cluster.newWrite()
        // So that the other release restores a snapshot and replays entries, however few writes a slow machine makes.
        await process.ask('takeSnapshot')
        await cluster.pause(secondsEach * 1_000)
        await cluster.change(process, release)
        const role = process === leader ? 'leader' : 'follower'
        onStep(`${role} ${process.id} runs ${nameOf(release)}: writes=${cluster.writes}`)
      }
    }
    await cluster.pause(secondsEach * 1_000)
    await cluster.finish()
    return resultOfCluster(cluster)
  } finally {
    cluster.end()
  }
}
