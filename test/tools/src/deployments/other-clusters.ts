// Scenarios in which a new cluster meets another cluster with the same cluster id (H49).
import { decodeHello, encodeHello } from '../../../../dist/codec/hello.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'
import { CREATOR, dial, greet, LoneNode } from './lone-node.js'

/**
 * Delivers a handshake message (hello) from a node of an earlier cluster to a process. Returns false if that process
 * isn't running.
 */
export function greetFromEarlierCluster({ cluster }: Fleet, id: string): boolean {
  const local = cluster.network.listenerAt(id)?.local ?? null
  if (local === null) return false
  const earlier = { nodeId: 'bystander', storeId: '0', nonce: 'earlier', bootstrapDigest: '' }
  greet(local, encodeHello({ ...decodeHello(local.hello), ...earlier }))
  return true
}

/**
 * Makes the simulated cluster meet a second cluster, created on an empty disk by a node with the first process's id.
 * The original cluster must keep serving, and the second must stop and stay stopped. Applies only to runs that began
 * with one process and have grown.
 */
export async function meetSecondCluster(fleet: Fleet, random: SimulationRandom): Promise<void> {
  const { cluster, settings } = fleet
  const member = fleet.running.find(({ id, tags }) => id !== CREATOR && tags.votes !== 'diskless')
  const local = cluster.network.listenerAt(member?.id ?? '')?.local ?? null
  if (settings.shape.voters !== 1 || local === null) return
  fleet.recordEvent('world', 'secondCluster')
  greetFromEarlierCluster(fleet, CREATOR)
  const second = new LoneNode(fleet, local.clusterId, random)
  await second.write()
  greet(second.local, local.hello)
  const hasStopped = await fleet.poll(1, () => second.hasFailed)
  second.restart()
  const staysStopped = await fleet.poll(1, () => second.hasFailed)
  second.kill()
  cluster.coverage.count('deployments.secondCluster')
  if (hasStopped && staysStopped) return meetNewClusters(fleet, local.clusterId, random)
  cluster.invariants.fail(
    'one-cluster',
    `a second cluster runs on ${hasStopped ? 'after a restart' : 'beside the first'}`,
  )
}

/** Makes two new single-node clusters meet. Exactly one of the two must stop. */
async function meetNewClusters(fleet: Fleet, clusterId: string, random: SimulationRandom): Promise<void> {
  const one = new LoneNode(fleet, clusterId, random)
  const other = new LoneNode(fleet, clusterId, random)
  for (const each of [one, other]) await each.write()
  dial({ from: one.local, to: other.local })
  await fleet.run(1)
  const stoppedCount = [one, other].filter(({ hasFailed }) => hasFailed).length
  for (const each of [one, other]) each.kill()
  if (stoppedCount !== 1) fleet.cluster.invariants.fail('one-cluster', `${stoppedCount} of two new clusters gave way`)
}
