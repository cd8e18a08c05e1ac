// Generates the nemesis's next membership change from the current cluster state. As with a real operator, the request
// may go to any node, have a short timeout or none, and be invalid. `cluster/inject.ts` executes it.
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { MAX_VOTERS } from '../../../../dist/testing/cluster/cluster-shape.js'
import type { Asked, ChangeFault } from '../../../../dist/testing/cluster/fault-plan.js'
import type { MembershipFaultKind } from './nemesis-kinds.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { currentMembers } from '../../../../dist/testing/cluster/quorum-view.js'

/** Maximum number of voters in a randomly generated configuration. Small clusters lose and regain their quorum. */
const MAX_REPLACED = 5

interface Draw {
  readonly random: SimulationRandom
  /** Maximum duration of a reversible fault, in ms. */
  readonly longestMs: number
}

/** Returns the membership changes to request, in order. */
export function drawChanges<Command, Result, SM extends StateMachine<Command, Result>>(
  kind: MembershipFaultKind,
  cluster: Cluster<Command, Result, SM>,
  { random, longestMs }: Draw,
): readonly ChangeFault[] {
  const members = currentMembers(cluster).members.map(({ id }) => id)
  const all = Array.from({ length: MAX_VOTERS }, (_, at) => `n${at + 1}`)
  const asked = drawRequestOptions(cluster.ids, { random, longestMs })
  // Usually pick a node for which the change is valid, and occasionally any node.
  const pick = (likely: readonly NodeId[]): NodeId =>
    random.pick(likely.length > 0 && random.chance(0.8) ? likely : all)
  const strangers = all.filter((id) => !members.includes(id))
  switch (kind) {
    case 'add':
      return [{ type: 'add', node: pick(strangers), suffrage: random.pick(['voter', 'voter', 'learner']), ...asked }]
    case 'remove':
      return [{ type: 'remove', node: pick(members), ...asked }]
    case 'promote':
    case 'demote':
      return [{ type: kind, node: pick(members), ...asked }]
    case 'removeLeader':
      return [{ type: 'remove', node: 'leader', ...asked }]
    case 'readd': {
      const node = pick(members)
      return [
        { type: 'remove', node, ...asked },
        { type: 'add', node, ...asked },
      ]
    }
    case 'replace':
      return [{ type: 'members', ...drawMembers(all, members, random), ...asked }]
  }
}

function drawRequestOptions(ids: readonly NodeId[], { random, longestMs }: Draw): Asked {
  return {
    ...(random.chance(0.4) ? { via: random.pick(ids) } : {}),
    ...(random.chance(0.3) ? { timeoutMs: random.integer(1, Math.max(1, Math.ceil(longestMs))) } : {}),
  }
}

/** Picks a mix of current members and other nodes, so that the old and new configurations often overlap. */
function drawMembers(
  all: readonly NodeId[],
  members: readonly NodeId[],
  random: SimulationRandom,
): { readonly voters: readonly NodeId[]; readonly learners?: readonly NodeId[] } {
  const kept = random.shuffle(members).slice(0, random.integer(0, members.length))
  const rest = random.shuffle(all.filter((id) => !kept.includes(id)))
  const drawn = random.shuffle([...kept, ...rest.slice(0, random.integer(0, 3))])
  const some = drawn.length === 0 ? [random.pick(all)] : drawn
  const voters = some.slice(0, MAX_REPLACED)
  const learners = random.chance(0.2) ? some.slice(MAX_REPLACED) : []
  return learners.length === 0 ? { voters } : { voters, learners }
}
