// The last act of some runs: everything is switched off, and the founders come back with disks that are damaged or
// empty. They must wait for an operator: the first entry of a second cluster would fail `log-matching`. At least one
// disk is damaged, because founders that are all empty can't be told apart from those of a new cluster.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'

/** In `aliveMs`. Bootstrapping takes a few round trips. */
const WATCHED = 1.5

export async function loseAllFounders(fleet: Fleet, random: SimulationRandom): Promise<void> {
  const { cluster } = fleet
  fleet.onEvent = () => {}
  fleet.note('world', 'totalLoss')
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
