// The scenarios of `npm run upgrade-test`, all under client writes: a rolling upgrade in both orders with a rollback in
// between, and a rolled-back disk on a node that isn't upgraded yet.
import { Cluster } from './cluster.mjs'
import { copyDisk, PUT_BACK_SETTINGS, putBack } from './put-back.mjs'
import { ROOT } from './release.mjs'

/**
 * @param directory - holds the three nodes' data
 * @param earlier - the folder of a built release
 * @param store - `wal` or `level`
 * @param secondsEach - time between two changes
 */
export async function upgrade({ directory, earlier, store = 'wal', secondsEach, onChange = () => {} }) {
  const cluster = new Cluster({ directory, release: earlier, settings: { store } })
  const passes = [
    { release: ROOT, isLeaderFirst: true },
    { release: earlier, isLeaderFirst: true },
    { release: ROOT, isLeaderFirst: false },
  ]
  try {
    await cluster.bootstrap()
    for (const { release, isLeaderFirst } of passes) {
      const leader = await cluster.leader()
      const followers = cluster.processes.filter((process) => process !== leader)
      for (const process of isLeaderFirst ? [leader, ...followers] : [...followers, leader]) {
        // A stopping leader transfers leadership. Give it back, or no node would ever follow a leader on a later
        // release.
        await cluster.makeLeader(leader)
        await cluster.pause(secondsEach * 1_000)
        await cluster.change(process, release)
        onChange({ node: process.id, wasLeader: process === leader, release, ...figuresOf(cluster) })
      }
    }
    await cluster.pause(secondsEach * 1_000)
    await cluster.finish()
    return figuresOf(cluster)
  } finally {
    cluster.end()
  }
}

/**
 * A current leader repairs a follower on the earlier release. The other follower is down meanwhile, so nothing else can
 * catch it up.
 */
export async function repairEarlier({ directory, earlier, store = 'wal' }) {
  const cluster = new Cluster({ directory, release: earlier, settings: { ...PUT_BACK_SETTINGS, store } })
  const [leader, victim, other] = cluster.processes
  const { everyEntries, trailingEntries } = PUT_BACK_SETTINGS.snapshot
  try {
    await cluster.bootstrap()
    await cluster.change(leader, ROOT)
    // First it loses so little that log entries repair it, then so much that it needs a snapshot.
    for (const forgotten of [1, 2 * (everyEntries + trailingEntries)]) {
      await cluster.makeLeader(leader)
      // An earlier release increments its boot count by one, so it must not restart between the copy and the rollback.
      const copy = await copyDisk(victim)
      for (const goal = cluster.writes + forgotten; cluster.writes < goal; ) await cluster.newWrite()
      await cluster.compare()
      await putBack(cluster, { victim, copy, alsoKilled: other })
    }
    await cluster.finish()
    return figuresOf(cluster)
  } finally {
    cluster.end()
  }
}

function figuresOf({ writes, lost, doubled, wrongResults, longestGapMs }) {
  return { writes, lost, doubled, wrongResults, longestGapMs }
}
