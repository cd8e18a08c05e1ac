// The scenario in which voters are added under client writes, while the members run different releases. A leader must
// promote a member of the other release, and answer a call that a follower of the other release has forwarded.
import { Cluster } from './cluster.mjs'
import { nameOf, ROOT } from './release.mjs'
import { resultOfCluster } from './results.mjs'

/** Long, so that a slow machine doesn't replace the leader that an addition is meant for. */
const ELECTION_TIMEOUT_MS = 3_000

export async function addMembersToMixedCluster({ directory, previous, store, secondsEach, onStep }) {
  const settings = { store, electionTimeoutMs: ELECTION_TIMEOUT_MS }
  const cluster = new Cluster({ directory, release: previous, settings })
  const [upgraded, old] = cluster.processes
  const additions = [
    { id: 'd', release: previous, leader: upgraded, caller: upgraded },
    { id: 'e', release: ROOT, leader: old, caller: old },
    { id: 'f', release: ROOT, leader: upgraded, caller: old },
    { id: 'g', release: previous, leader: old, caller: upgraded },
  ]
  const problems = []
  try {
    await cluster.bootstrap()
    await cluster.change(upgraded, ROOT)
    for (const { leader, ...addition } of additions) {
      await cluster.transferLeadership(leader)
      await cluster.newWrite()
      await cluster.pause(secondsEach * 1_000)
      const { process, suffrage } = await cluster.add(addition)
      onStep(`${labelOf(process)} is a ${suffrage}: leader ${labelOf(leader)}, call on ${labelOf(addition.caller)}`)
      // Only a voter can lead.
      if (suffrage === 'voter') await cluster.transferLeadership(process)
      else problems.push(`${process.id} did not become a voter`)
      await cluster.newWrite()
    }
    await cluster.finish()
    return resultOfCluster(cluster, problems)
  } finally {
    cluster.end()
  }
}

function labelOf({ id, args: [release] }) {
  return `${id} (${nameOf(release)})`
}
