// The first phase of a run with a fixed membership: it bootstraps the cluster, and then injects faults.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { Nemesis } from '../swarm/nemesis.js'
import { RollbackFaults } from '../swarm/rollback-faults.js'
import type { ExclusionChecker } from './exclusion-checker.js'
import { HolderFaults } from './holder-faults.js'
import type { LayerSettings } from './layer-settings.js'
import type { LayerCluster } from './recovery.js'

interface FaultPhaseOptions {
  readonly settings: LayerSettings
  readonly random: SimulationRandom
  readonly held: Pick<ExclusionChecker, 'holders'>
  /** Called once the cluster is bootstrapped, before the first fault. */
  readonly onBootstrapped?: () => void
}

export async function runFaultPhase(cluster: LayerCluster, options: FaultPhaseOptions): Promise<void> {
  const { settings, random, held } = options
  const { shape, nemesis, durationMs, maxEvents, aliveMs } = settings
  cluster.startAll()
  await cluster.untilBootstrapped()
  options.onBootstrapped?.()
  const faultInjector = new Nemesis(cluster, nemesis, random.fork('nemesis'))
  const toHolders = new HolderFaults({ cluster, held, aliveMs, random: random.fork('holders') })
  const rollbacks = new RollbackFaults(cluster, shape.options.electionTimeoutMs, random.fork('old disks'))
  faultInjector.begin()
  rollbacks.begin()
  if (settings.hitsHolders) toHolders.begin()
  await cluster.run(cluster.nowMs + durationMs, () => cluster.eventCount >= maxEvents)
  faultInjector.end()
  rollbacks.end()
  toHolders.end()
}
