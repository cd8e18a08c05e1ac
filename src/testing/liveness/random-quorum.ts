// The worst case in which a cluster must still work: only a random quorum is healed, and all other nodes stay dead,
// paused or partially connected permanently. Permanent one-way partitions reveal bugs that temporary faults would hide
// (H13).
import type { NodeId } from '../../core/types.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { Cluster } from '../cluster/cluster.js'
import { heal } from './liveness.js'
import type { SimulationRandom } from '../base/prng.js'
import { canMakeProgress } from '../cluster/quorum-view.js'
import { HEALTHY_LINKS } from '../world/link-faults.js'

/**
 * Possible states of a node outside the quorum. A `mute` node can receive but not send, and a `deaf` one can send but
 * not receive.
 */
const BROKEN_STATES = ['dead', 'paused', 'mute', 'deaf', 'isolated', 'diskHangs', 'diskFull'] as const

type BrokenState = (typeof BROKEN_STATES)[number]

/** Heals a random quorum of nodes, breaks all other nodes permanently, and returns the ids of the healed ones. */
export function healRandomQuorum<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  random: SimulationRandom,
): readonly NodeId[] {
  const { ids } = cluster
  const sound = random.shuffle(cluster.soundIds)
  const smallest = sound.findIndex((_, last) => canMakeProgress(cluster, sound.slice(0, last + 1))) + 1
  const least = smallest === 0 ? sound.length : smallest
  const size = random.integer(least, Math.max(least, Math.min(sound.length, ids.length - 1)))
  // Check for a quorum again at the chosen size, because an extra node's log may hold a configuration that needs more
  // nodes.
  const enough =
    sound.findIndex((_, last) => last + 1 >= size && canMakeProgress(cluster, sound.slice(0, last + 1))) + 1
  const quorum = sound.slice(0, enough === 0 ? sound.length : enough)
  cluster.network.heal()
  cluster.setLinks(HEALTHY_LINKS)
  for (const id of ids) {
    const process = cluster.process(id)
    if (process === null) continue
    heal(process)
    if (!quorum.includes(id)) leave(cluster, id, random.pick(BROKEN_STATES))
  }
  return quorum
}

function leave<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  node: NodeId,
  remains: BrokenState,
): void {
  cluster.coverage.count(`remains.${remains}`)
  if (remains === 'dead') return cluster.inject({ type: 'crash', node })
  if (remains === 'paused') return cluster.inject({ type: 'pause', node, forMs: Number.POSITIVE_INFINITY })
  if (remains === 'diskHangs') return cluster.inject({ type: 'hangDisk', node })
  if (remains === 'diskFull') return cluster.inject({ type: 'fullDisk', node })
  for (const other of cluster.ids) {
    if (other === node) continue
    if (remains !== 'deaf') cluster.inject({ type: 'cut', from: node, to: other })
    if (remains !== 'mute') cluster.inject({ type: 'cut', from: other, to: node })
  }
}
