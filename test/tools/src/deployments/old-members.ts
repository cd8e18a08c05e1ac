// The final phase of some runs: the run's cluster is given up, and its first process starts a new cluster alone on an
// empty disk. Once the new cluster is established, old members return with their disks. The new cluster must keep
// serving its writes (H49).
import { encodeHint } from '../../../../dist/node/identity/refusal-hint.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'
import { CREATOR, dial, LoneNode } from './lone-node.js'

/** The documented time after which a cluster is established, in ms, with a margin for slow clocks. */
const ESTABLISHED_MS = 1.2 * 300_000
/** How long a diskless process hears only an old member, as a multiple of `aliveMs`: several join attempts. */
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
 * Cuts a diskless process off, while the last voter of an even older cluster answers at every address that it probes.
 * The process must keep running, or `unexpected-end` fails.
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
