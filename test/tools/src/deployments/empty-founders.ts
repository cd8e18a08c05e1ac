// The final phase of some runs: all initial members restart with empty disks, while processes that joined later survive.
// No second cluster may be created, even if the survivors are slow to answer or the name in `join` can't be resolved for
// a while. If the survivors have a quorum, the initial members must rejoin (H49).
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { isQuorumOf } from '../../../../dist/testing/checkers/configuration-checker.js'
import type { Fleet } from './fleet.js'
import { isReady, mayVote, type Pod } from './pod.js'
import { MAX_PROCESSES } from './settings.js'
import { unsettled } from './settled.js'

/**
 * How long the surviving processes can't be found, in ms. This is much longer than an initial member waits for an
 * existing cluster to contact it.
 */
const HIDDEN_MS = 3_000
/** Time allowed for the initial members to rejoin, as a multiple of `aliveMs`. */
const REJOIN_TIMEOUT_FACTOR = 30

/**
 * Restarts all initial members with empty disks, unless no process with a disk would survive. A cluster that began with
 * one process first grows to three.
 */
export async function emptyFounders(fleet: Fleet, random: SimulationRandom): Promise<void> {
  fleet.onEvent = () => {}
  if (fleet.settings.shape.voters === 1) await growToThree(fleet)
  const { cluster, configuration } = fleet
  const initialMembers = [...fleet.pods.values()].filter(({ id }) => cluster.isListed(id))
  const survivors = fleet.running.filter((pod) => !initialMembers.includes(pod))
  if (survivors.every(({ tags }) => tags.votes === 'diskless')) return
  const hasQuorum = isQuorumOf(configuration, (id) => survivors.some((pod) => pod.id === id))
  // The leader dials only members, and the autopilot may remove one that has been down at any moment.
  const willBeDialled = initialMembers.every(
    ({ id, state }) => state !== 'down' && configuration.members.some((member) => member.id === id),
  )
  fleet.recordEvent('world', 'emptyFounders')
  for (const pod of initialMembers) {
    if (pod.state !== 'down') fleet.kill(pod)
    cluster.process(pod.id)?.wipe()
  }
  if (hasQuorum && willBeDialled && random.chance(0.5)) await restartWithoutJoin(fleet, initialMembers)
  else await restartHidden(fleet, { initialMembers, survivors, random })
  const areBack = (): boolean => initialMembers.every((pod) => pod.heardAtMs !== null && fleet.isSound(pod))
  if (!hasQuorum) await fleet.run(1)
  else if (await fleet.poll(REJOIN_TIMEOUT_FACTOR, areBack)) {
    cluster.coverage.count('deployments.emptyFounders.rejoined')
  } else {
    cluster.invariants.fail('liveness', 'no liveness: the initial members have not rejoined with their empty disks')
  }
}

async function growToThree(fleet: Fleet): Promise<void> {
  while (fleet.running.filter(mayVote).length < 3 && fleet.running.length < MAX_PROCESSES) await fleet.add('may')
  await fleet.poll(REJOIN_TIMEOUT_FACTOR, () => unsettled(fleet) === null && fleet.running.every(isReady))
}

/**
 * Restarts the initial members without `join`. They then know no other address, and depend on being dialled by the
 * leader.
 */
async function restartWithoutJoin(fleet: Fleet, initialMembers: readonly Pod[]): Promise<void> {
  const { cluster } = fleet
  await fleet.poll(REJOIN_TIMEOUT_FACTOR, () => cluster.leader !== null)
  fleet.foundersHaveJoin = false
  for (const pod of initialMembers) await fleet.start(pod)
  cluster.coverage.count('deployments.emptyFounders.withoutJoin')
}

async function restartHidden(
  fleet: Fleet,
  {
    initialMembers,
    survivors,
    random,
  }: { initialMembers: readonly Pod[]; survivors: readonly Pod[]; random: SimulationRandom },
): Promise<void> {
  const hindrance = random.pick(['cut', 'pause'] as const)
  for (const pod of survivors) fleet.isolate(pod, hindrance)
  fleet.isDnsFailing = random.chance(0.5)
  fleet.cluster.coverage.count(`deployments.emptyFounders.${fleet.isDnsFailing ? 'failingDns' : 'slowCluster'}`)
  for (const pod of random.shuffle(initialMembers)) await fleet.start(pod)
  await fleet.run(HIDDEN_MS / fleet.settings.aliveMs)
  fleet.isDnsFailing = false
  for (const pod of survivors) fleet.isolate(pod, null)
}
