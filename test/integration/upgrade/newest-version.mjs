// Upgrades an `openCluster` application that runs the previous release at the oldest state version, and drops
// `maxVersion` with the upgrade. Until its last process is upgraded, the version must stay, also while a process of the
// previous release restarts without a disk. Then it must rise to the newest.
import { setTimeout as pause } from 'node:timers/promises'
import { AppProcesses } from '../cluster/deployments/fleet.mjs'
import { nameOf, NEWEST_VERSION, ROOT } from './release.mjs'
import { resultOfFleet } from './results.mjs'

const ALIVE_MS = 4_000
/** The node's state version while the library's state is at version 1. */
const OLDEST_VERSION = 2

export async function upgradeToNewestVersion({ directory, previous, onStep }) {
  const optionsOf = (release) => ({ aliveMs: ALIVE_MS, ...(release === previous && { maxVersion: OLDEST_VERSION }) })
  const fleet = new AppProcesses(directory, optionsOf)
  const problems = []
  try {
    await fleet.bootstrap(['a', 'b', 'c'], { release: previous })
    await fleet.add('diskless', { release: previous, through: 'b', hasDisk: false })
    for (const [id, release] of [
      ['a', ROOT],
      ['b', ROOT],
      ['a', previous],
      ['c', ROOT],
      ['a', ROOT],
      ['diskless', previous],
      ['diskless', ROOT],
    ]) {
      await fleet.close(id)
      // Keep this process down for a few heartbeats, at each of which the others could wrongly request the new state
      // version.
      await pause(ALIVE_MS / 2)
      const { stateVersion } = await fleet.until('a leader')
      if (stateVersion !== OLDEST_VERSION) problems.push(`the state version was ${stateVersion} while ${id} was down`)
      await fleet.start(id, { release })
      await fleet.newWrite()
      onStep(`${id} runs ${nameOf(release)}`)
    }
    await fleet.until(`state version ${NEWEST_VERSION}`, ({ stateVersion }) => stateVersion === NEWEST_VERSION)
    onStep(`the state version has risen from ${OLDEST_VERSION} to ${NEWEST_VERSION}`)
    return await resultOfFleet(fleet, problems)
  } finally {
    fleet.end()
  }
}
