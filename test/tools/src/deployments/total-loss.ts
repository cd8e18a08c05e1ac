// The final phase of some runs: all processes are killed, and the initial members restart with corrupt or empty disks.
// They must wait for an operator; a second bootstrap would fail `one-cluster`. At least one disk is
// corrupt, because initial members that are all empty are indistinguishable from those of a new cluster.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'

/** How long to watch for a second bootstrap, as a multiple of `aliveMs`. Bootstrapping takes a few round trips. */
const WATCHED = 1.5

export async function loseAllInitialMembers(fleet: Fleet, random: SimulationRandom): Promise<void> {
  const { cluster } = fleet
  fleet.onEvent = () => {}
  fleet.recordEvent('world', 'totalLoss')
  for (const pod of fleet.running) fleet.kill(pod)
  const founders = random.shuffle([...fleet.pods.values()].filter(({ id }) => cluster.isListed(id)))
  for (const [at, pod] of founders.entries()) {
    if (at === 0 || random.chance(0.6)) fleet.damage(pod)
    else cluster.process(pod.id)?.wipe()
  }
  for (const pod of random.shuffle(founders)) await fleet.start(pod)
  await fleet.run(WATCHED)
  cluster.coverage.count('deployments.totalLoss')
}
