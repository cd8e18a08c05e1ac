// The final phase of some runs: the cluster is abandoned, and its first process starts a new cluster alone on an empty
// disk. Once the new cluster is old enough to count as established, members of the old cluster return with their disks.
// The new cluster must keep running and keep its data (H49).
import { encodeHint } from '../../../../dist/node/identity/refusal-hint.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'
import { CREATOR, dial, LoneNode } from './lone-node.js'

/** The documented age at which a cluster counts as established, in ms, with a margin for slow clocks. */
const ESTABLISHED_MS = 1.2 * 300_000
/**
 * How long a diskless process gets answers only from a member of an older cluster, as a multiple of `aliveMs`. This
 * covers several join attempts.
 */
const TEMPTED = 10

export async function returnOldMembers(fleet: Fleet, random: SimulationRandom): Promise<void> {
  const { cluster, settings } = fleet
  const old = random.shuffle(fleet.running.filter(({ tags }) => tags.votes !== 'diskless'))
  const clusterId = cluster.network.listenerAt(old[0]?.id ?? '')?.local?.clusterId
  if (clusterId === undefined) return
  fleet.onEvent = () => {}
  fleet.recordEvent('world', 'oldMembers')
  await temptDiskless(fleet)
  for (const pod of fleet.running) fleet.kill(pod)
  const current = new LoneNode(fleet, clusterId, random)
  let writeCount = 0
  const expectServing = async (when: string): Promise<void> => {
    writeCount += 1
    const count = await current.write()
    if (count === writeCount) return
    const problem = count === null ? 'serves no write' : `holds ${count} of ${writeCount} writes`
    cluster.invariants.fail('write-kept', `a cluster of one ${problem} ${when}`)
  }
  await expectServing('after its creation')
  const how = random.pick(['aged', 'restarted'] as const)
  if (how === 'aged') await fleet.run(ESTABLISHED_MS / settings.aliveMs)
  else current.restart()
  await expectServing(`after it has ${how}`)
  for (const pod of old.slice(0, random.pick([1, old.length]))) {
    await fleet.start(pod)
    await fleet.run(0.5)
    const member = cluster.network.listenerAt(pod.id)?.local ?? null
    dial(random.chance(0.5) ? { from: member, to: current.local } : { from: current.local, to: member })
    await fleet.run(0.5)
    await expectServing(`after the old member ${pod.id} has returned`)
  }
  current.restart()
  await expectServing('after the next restart')
  current.kill()
  cluster.coverage.count(`deployments.oldMembers.${how}`)
}

/**
 * Partitions a diskless process, and answers all its connection attempts as the last voter of an even older cluster
 * would. The process must keep running, or the `unexpected-end` check fails.
 */
async function temptDiskless(fleet: Fleet): Promise<void> {
  const pod = fleet.running.find(({ tags }) => tags.votes === 'diskless')
  const transport = fleet.cluster.network.listenerAt(pod?.id ?? '')
  if (pod === undefined || transport === null) return
  const traits = { hasSameClusterId: true, isDiskless: false, hasLeader: true }
  const hint = encodeHint({ type: 'otherCluster', nodeId: CREATOR, storeId: '0', nonce: 'earlier', ...traits }) ?? ''
  transport.whoIsAt = async (address) => {
    transport.local?.receiveRefusalHint?.(hint, address)
    throw new Error('it refused our hello with RAFT_IDENTITY')
  }
  fleet.isolate(pod, 'cut')
  await fleet.run(TEMPTED)
}
