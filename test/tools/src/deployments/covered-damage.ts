// The final phase of some runs: an old entry is corrupted on the leader's disk, and a returning process needs that entry.
// The leader's snapshot covers the entry, so the leader must repair its log instead of stopping (H81). A new process
// wouldn't do: it lacks the activation of the state's version, and so gets the snapshot anyway.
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
  const added = await fleet.add('never')
  if (!(await fleet.run(STEP, () => added.heardAtMs !== null))) return
  fleet.kill(added)
  const firstMissing = (cluster.process(added.id)?.disk.lastIndex ?? 0) + 1
  await fleet.run(1, () => false)
  cluster.inject({ type: 'snapshot', node: pod.id })
  await fleet.run(STEP, () => disk.snapshots.latestIndex >= firstMissing)
  // Restart the process, so that it has to read old entries from its disk.
  fleet.kill(pod)
  await fleet.start(pod)
  await fleet.run(STEP, () => pod.heardAtMs !== null)
  cluster.inject({ type: 'transfer', node: 'leader', to: pod.id })
  const leads = await fleet.run(1, () => cluster.leader?.id === pod.id)
  if (!leads || disk.baseIndex >= firstMissing || disk.snapshots.latestIndex < firstMissing) return
  disk.rotEntry(random.integer(firstMissing, disk.snapshots.latestIndex))
  await fleet.start(added)
  if (!(await fleet.run(STEP, () => added.heardAtMs !== null))) {
    cluster.invariants.fail(
      'liveness',
      `no liveness: ${added.id} can't catch up while ${pod.id} has a damaged old entry`,
    )
  } else if (!disk.isRotten) {
    cluster.coverage.count('deployments.logRepaired')
  }
}
