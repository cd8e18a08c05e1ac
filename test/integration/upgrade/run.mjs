// What `npm run upgrade-test` does with an earlier release, always while clients write: an upgrade node by node in both orders with the
// way back between them, and an old disk under a node that isn't upgraded yet.
import { Cluster } from './cluster.mjs'
import { copyDisk, PUT_BACK_SETTINGS, putBack } from './put-back.mjs'
import { ROOT } from './release.mjs'

/**
 * @param directory - for the disks of the three
 * @param earlier - the folder of a built release
 * @param secondsEach - between two changes
 */
export async function upgrade({ directory, earlier, secondsEach, onChange = () => {} }) {
  const cluster = new Cluster({ directory, release: earlier })
  const passes = [
    { release: ROOT, isLeaderFirst: true },
    { release: earlier, isLeaderFirst: true },
    { release: ROOT, isLeaderFirst: false },
  ]
  try {
    await cluster.found()
    for (const { release, isLeaderFirst } of passes) {
      const leader = await cluster.leader()
      const followers = cluster.processes.filter((process) => process !== leader)
      for (const process of isLeaderFirst ? [leader, ...followers] : [...followers, leader]) {
        // A leader that stops hands over. It gets the lead back, or no node would ever follow a later release.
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

/** Today's leader repairs a follower of the earlier release. The other follower is dead meanwhile, so nothing else can bring it back. */
export async function repairEarlier({ directory, earlier }) {
  const cluster = new Cluster({ directory, release: earlier, settings: PUT_BACK_SETTINGS })
  const [leader, victim, other] = cluster.processes
  const { everyEntries, trailingEntries } = PUT_BACK_SETTINGS.snapshot
  try {
    await cluster.found()
    await cluster.change(leader, ROOT)
    // First it forgets so little that entries repair it, then so much that it needs a snapshot.
    for (const forgotten of [1, 2 * (everyEntries + trailingEntries)]) {
      await cluster.makeLeader(leader)
      // An earlier release counts its boots by one, so it must not start between the copy and the put-back.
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
