// Upgrades an application that uses only maps and sets no `maxVersion`. Until its last process is upgraded, a member
// can be rolled back, and a process of the earlier release can restart with an empty disk. Once all are upgraded, the
// cluster's state version rises automatically.
import { setTimeout as pause } from 'node:timers/promises'
import { poll } from '../../support/poll.mjs'
import { AppProcesses } from '../cluster/deployments/fleet.mjs'
import { NEWEST_VERSION, ROOT } from './release.mjs'

const ALIVE_MS = 4_000
const PATIENCE_MS = 60_000

/**
 * Runs the upgrade and returns its statistics. Rejects if a process can't rejoin, or the state version doesn't rise.
 */
export async function upgradeToNewestVersion({ directory, earlier, onStep = () => {} }) {
  const fleet = new AppProcesses(directory, { aliveMs: ALIVE_MS })
  const version = async () => (await fleet.ask('b', 'look')).configuration.stateVersion ?? 1
  try {
    await fleet.bootstrap(['a', 'b', 'c'], { release: earlier })
    await fleet.add('diskless', { release: earlier, through: 'b', hasDisk: false })
    for (const [id, release] of [
      ['a', ROOT],
      ['b', ROOT],
      ['a', earlier],
      ['c', ROOT],
      ['a', ROOT],
      ['diskless', earlier],
      ['diskless', ROOT],
    ]) {
      await fleet.close(id)
      // Keep this process down for a few heartbeats, at each of which the others could wrongly request the new state
      // version.
      await pause(ALIVE_MS / 2)
      await fleet.start(id, { release })
      await fleet.newWrite()
      onStep(`${id} runs ${release === ROOT ? "today's" : 'the earlier'} release: stateVersion=${await version()}`)
    }
    const description = `state version ${NEWEST_VERSION}`
    await poll(async () => (await version()) === NEWEST_VERSION, { description, timeoutMs: PATIENCE_MS })
    await fleet.newWrite()
    return { writes: fleet.writes, lost: await fleet.lost(), stateVersion: await version(), problems: fleet.refusals }
  } finally {
    fleet.end()
  }
}
