// Hangs the disk or the state machine of one process in a calm cluster, and checks how the others react.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultBudget } from './fault-budget.js'
import type { Fleet } from './fleet.js'
import { isReady, mayVote, type Pod } from './pod.js'
import { GONE, MAX_PROCESSES } from './settings.js'

/**
 * The time allowed for a stalled follower to be declared dead, and the further time for `health()` to list it, both as
 * multiples of `aliveMs`.
 */
const DECLARED_DEAD = 3
const NAMED = 1
/** Additional time for a stalled leader to notice its stall and be replaced, in election timeouts. */
const LEADER_REPLACED = 20

export async function watchHang(fleet: Fleet, budget: FaultBudget, random: SimulationRandom): Promise<void> {
  const { cluster, settings } = fleet
  const hasSpare = fleet.running.some((pod) => mayVote(pod) && !fleet.votes(pod))
  if (!hasSpare && fleet.running.length < MAX_PROCESSES && random.chance(0.5)) {
    const added = await fleet.add('may')
    if (!(await fleet.poll(DECLARED_DEAD, () => isReady(added) && budget.isCalm))) return
  }
  const leader = fleet.running.find(({ id }) => id === cluster.leader?.id)
  const pod = leader !== undefined && random.chance(0.25) ? leader : random.pick(fleet.running)
  if (!budget.mayFail(pod)) return
  const hang = random.pick(['hungDisk', 'hungApply'] as const)
  const others = fleet.running.filter((other) => other !== pod)
  const fail = (what: string): void => {
    if (!fleet.hasFailed) cluster.invariants.fail('stalled-is-replaced', `${pod.id} has a ${hang}, and ${what}`)
  }
  const expect = async (alives: number, what: string, holds: () => boolean): Promise<void> => {
    if (!(await fleet.poll(alives, holds))) fail(what)
  }
  // A voter that is preferred as leader may become the leader before its stall is detected.
  const mayLead = pod === leader || settings.leadership.length > 1
  const leaderMs = mayLead ? LEADER_REPLACED * settings.shape.options.electionTimeoutMs : 0
  fleet.isolate(pod, hang)
  await expect(DECLARED_DEAD + leaderMs / settings.aliveMs, 'is still registered', () => !fleet.isRegistered(pod))
  const isForgotten = (): boolean => fleet.configuration.members.every(({ id }) => id !== pod.id)
  await expect(NAMED, "health() doesn't name it", () => isForgotten() || others.every((other) => names(other, pod)))
  cluster.coverage.count(`deployments.${hang}`)
  if (fleet.votes(pod) && others.some((other) => mayVote(other) && !fleet.votes(other))) {
    // Each leader times the stall itself, so a transfer to a preferred voter restarts the wait.
    const before = cluster.leader
    const hasMoved = (): boolean => settings.leadership.length > 1 && ![before, null].includes(cluster.leader)
    if (await fleet.poll(GONE + 1, () => !fleet.votes(pod) || hasMoved())) {
      await expect(GONE + 1, 'keeps its vote beside a spare under a new leader', () => !fleet.votes(pod))
    } else {
      fail('keeps its vote beside a spare')
    }
    cluster.coverage.count('deployments.stalledReplaced')
  }
  fleet.isolate(pod, null)
}

function names({ cluster }: Pod, { id }: Pod): boolean {
  const { missing = [], missingNonVoters = [] } = cluster?.health() ?? {}
  return [...missing, ...missingNonVoters].includes(id)
}
