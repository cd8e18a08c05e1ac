// Meetings with another cluster of the same id (H49). Its nodes run outside the checkers, which know only one history,
// and exchange nothing but hellos with the processes of the run.
import { decodeHello, encodeHello } from '../../../../dist/codec/hello.js'
import { isRaftError } from '../../../../dist/errors.js'
import type { TransportLocal } from '../../../../dist/interfaces/transport.js'
import { consoleLogger } from '../../../../dist/node/platform/console-logger.js'
import { RaftNode } from '../../../../dist/node/raft-node.js'
import { INTERNALS } from '../../../../dist/node/rules/internals.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import { VirtualNetwork } from '../../../../dist/testing/world/virtual-network.js'
import { LayerMachine } from '../cluster-profile/layer-machine.js'
import type { Fleet } from './fleet.js'

/** The id of the initial member that creates the cluster. */
const CREATOR = 'n1'

/** Has a node of an earlier cluster greet a process, if that process is running. Returns whether it was running. */
export function greetFromEarlierCluster({ cluster }: Fleet, id: string): boolean {
  const local = cluster.network.listenerAt(id)?.local ?? null
  if (local === null) return false
  const earlier = { nodeId: 'bystander', storeId: '0', nonce: 'earlier', bootstrapDigest: '' }
  try {
    local.accept(encodeHello({ ...decodeHello(local.hello), ...earlier }))
  } catch (error) {
    if (!isRaftError(error, 'RAFT_IDENTITY')) throw error
  }
  return true
}

/**
 * Lets the two clusters meet, if the run began with one process and has grown. The cluster of the run must keep serving.
 * The second one, created by its first process on an empty disk, must stop and stay stopped.
 */
export async function meetSecondCluster(fleet: Fleet, random: SimulationRandom): Promise<void> {
  const { cluster, settings } = fleet
  const member = fleet.running.find(({ id, tags }) => id !== CREATOR && tags.votes !== 'diskless')
  const hello = cluster.network.listenerAt(member?.id ?? '')?.local?.hello
  if (settings.shape.voters !== 1 || hello === undefined) return
  fleet.recordEvent('world', 'secondCluster')
  greetFromEarlierCluster(fleet, CREATOR)
  const disk = new VirtualDisk({ timeline: cluster.timeline, random })
  const second = startAlone(fleet, disk, random)
  await fleet.poll(1, () => second.node.isLeader)
  second.greet(hello)
  const hasStopped = await fleet.poll(1, () => second.node.status().role === 'failed')
  second.gate.kill()
  const again = startAlone(fleet, disk, random)
  const staysStopped = await fleet.poll(1, () => again.node.status().role === 'failed')
  again.gate.kill()
  cluster.coverage.count('deployments.secondCluster')
  if (hasStopped && staysStopped) return
  cluster.invariants.fail(
    'one-cluster',
    `a second cluster runs on ${hasStopped ? 'after a restart' : 'beside the first'}`,
  )
}

interface LoneNode {
  readonly node: Pick<RaftNode, 'isLeader' | 'status'>
  readonly gate: ProcessGate
  greet(hello: Uint8Array): void
}

function startAlone({ cluster, settings, internals }: Fleet, disk: VirtualDisk, random: SimulationRandom): LoneNode {
  const gate = new ProcessGate(cluster.timeline)
  let local: TransportLocal | null = null
  const start = async (given: TransportLocal): Promise<void> => void (local = given)
  const options = {
    ...{ id: CREATOR, bootstrap: [{ id: CREATOR, address: VirtualNetwork.addressOf(CREATOR) }] },
    ...{ logStore: disk.attach(gate), snapshotStore: disk.attachSnapshots(gate), ...settings.shape.options },
    transport: { maxMessageBytes: 16 * 1024 * 1024, start, send: () => {}, stop: async () => {} },
    stateMachine: new LayerMachine(() => {}),
    clock: cluster.process(CREATOR)?.clocks.create(cluster.timeline, gate, random),
    seed: random.uint32(),
    logger: consoleLogger('silent'),
    [INTERNALS]: { makeId: () => String(random.uint32()), nodeRules: internals?.nodeRules },
  }
  const node = new RaftNode(options)
  node.start().catch(() => {})
  const greet = (hello: Uint8Array): void => {
    try {
      local?.accept(hello)
    } catch (error) {
      if (!isRaftError(error, 'RAFT_IDENTITY')) throw error
    }
  }
  return { node, gate, greet }
}
