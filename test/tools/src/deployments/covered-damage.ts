// The final phase of some runs: an old entry is corrupted on the leader's disk, and a new process needs that entry. The
// leader's snapshot covers the entry, so the leader must repair its log instead of stopping (H81).
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'

/** Time allowed for each step, as a multiple of `aliveMs`. */
const STEP = 10

export async function damageCoveredEntry(fleet: Fleet, random: SimulationRandom): Promise<void> {
  const { cluster } = fleet
  const pod = fleet.running.find((each) => fleet.votes(each) && each.id !== cluster.leader?.id)
  const disk = pod === undefined ? undefined : cluster.process(pod.id)?.disk
  if (pod === undefined || disk === undefined) return
  fleet.onEvent = () => {}
  fleet.recordEvent('world', 'coveredDamage')
  cluster.inject({ type: 'snapshot', node: pod.id })
  await fleet.run(STEP, () => disk.snapshots.latestIndex > 0)
  // Restart the process, so that it has to read old entries from its disk.
  fleet.kill(pod)
  await fleet.start(pod)
  await fleet.run(STEP, () => pod.heardAtMs !== null)
  cluster.inject({ type: 'transfer', node: 'leader', to: pod.id })
  const leads = await fleet.run(1, () => cluster.leader?.id === pod.id)
  if (!leads || disk.baseIndex > 0 || disk.snapshots.latestIndex === 0) return
  disk.rotEntry(random.integer(1, disk.snapshots.latestIndex))
  const added = await fleet.add('never')
  if (!(await fleet.run(STEP, () => added.heardAtMs !== null))) {
    cluster.invariants.fail('liveness', `no liveness: ${added.id} can't join while ${pod.id} has a damaged old entry`)
  } else if (!disk.isRotten) {
    cluster.coverage.count('deployments.logRepaired')
  }
}
