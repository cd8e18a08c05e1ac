// One run of the `regions` profile: the cluster layer on members that are far apart and have limited bandwidth. The
// cluster is bootstrapped on a fast network, moves apart, and then plays a few rounds of calls and faults.
import { announceVersions } from '../../../../dist/cluster/engine/announce-versions.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { expectAgreement, stopAll } from '../../../../dist/testing/liveness/final-checks.js'
import { createEngine } from '../cluster-profile/create-engine.js'
import { ExclusionChecker } from '../cluster-profile/exclusion-checker.js'
import { LayerMachine } from '../cluster-profile/layer-machine.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { FarMember, type FarWorld, ROLE } from './far-member.js'
import { FarNetwork } from './far-network.js'
import { Payloads } from './payloads.js'
import { drawRegions } from './region-settings.js'
import { Round, type RoundStage } from './round.js'

const ROUND_COUNT = 2

/** Runs one seed, and returns the cluster with the checkers' findings. */
export async function runRegions(seed: bigint, options: LayerRunOptions): Promise<LayerCluster> {
  const random = new SimulationRandom(seed)
  const stage = createStage(random, options)
  const { cluster, network, settings } = stage
  await bootstrap(stage)
  network.sites = settings.sites
  for (let count = 0; count < ROUND_COUNT && cluster.invariants.violation === null; count++) {
    await new Round(stage, random.fork(`round ${count}`)).play()
  }
  await expectAgreement(cluster, { withinMs: settings.aliveMs, query: (machine) => machine.digest() })
  await stopAll(cluster)
  return cluster
}

function createStage(random: SimulationRandom, { bug, internals, wrappers, writerOf }: LayerRunOptions): RoundStage {
  const settings = drawRegions(random.fork('regions'))
  const { shape, aliveMs, electionTimeoutMs } = settings
  const members = new Map<NodeId, FarMember>()
  const cluster: LayerCluster = new Cluster({
    shape,
    internals,
    wrappers,
    random,
    network: FarNetwork,
    stateMachine: () => new LayerMachine(() => {}),
    onIncarnation: (incarnation) => {
      const { node, stateMachine } = incarnation
      const member = new FarMember(world, incarnation, createEngine(cluster, incarnation, { aliveMs, bug }))
      return () => {
        announceVersions(node, stateMachine.state, { cluster: stateMachine })
        members.set(node.id, member)
        member.begin()
      }
    },
    traceWriter: writerOf(shape),
  })
  const { timeline, invariants, coverage } = cluster
  const held = new ExclusionChecker(timeline, invariants, coverage)
  const payloads = new Payloads(cluster, electionTimeoutMs)
  const world: FarWorld = { invariants, held, payloads, lastKey: null, lostRoles: 0 }
  const network = cluster.network as FarNetwork
  network.onCrossing = (crossing) => {
    payloads.crossed(crossing)
    if (crossing.message.type === 'proposeRequest' && network.hasAnnouncedStop(crossing.to)) {
      coverage.count('regions.stop.forwardAfterNotice')
    }
  }
  return { cluster, network, settings, world, members }
}

/** Runs until every process is a registered member, the newest state version is in force, and the role is held. */
async function bootstrap({ cluster, settings, world, members }: RoundStage): Promise<void> {
  cluster.startAll()
  await cluster.untilBootstrapped()
  const isReady = (id: NodeId): boolean => {
    const engine = members.get(id)?.engine
    return engine?.liveness.lease.isValid === true && engine.state.versionInForce === engine.state.version
  }
  const isDone = (): boolean => cluster.ids.every(isReady) && world.held.hasHolder(ROLE)
  await cluster.run(cluster.nowMs + settings.aliveMs, isDone)
  if (!isDone()) {
    cluster.invariants.fail('liveness', `no liveness: the processes are not ready in ${settings.aliveMs} ms`)
  }
}
