// Scenario: only a bare majority of the voters is alive, and an operator requests unforced membership changes, many of
// which would make the quorum depend on a dead node. The cluster may refuse any of them, but nothing excuses it from
// serving. Requests come just after a death, a transfer, an election or a change, when a leader knows least.
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { MAX_VOTERS } from '../../../../dist/testing/cluster/cluster-shape.js'
import type { ChangeFault } from '../../../../dist/testing/cluster/fault-plan.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'
import { HEALTHY_DISK } from '../../../../dist/testing/disk/virtual-disk.js'
import {
  expectLiveness,
  expectSettledMembership,
  healAll,
  type LivenessOptions,
} from '../../../../dist/testing/liveness/liveness.js'
import { idsWith, restartLeader } from './members.js'

/** Timeout of a request, and the longest wait for an election before it, in election timeouts. */
const REQUEST_TIMEOUTS = 5

const MOMENTS = ['afterChange', 'afterChange', 'afterTransfer', 'afterElection', 'afterRest'] as const

interface Stage<Command, Result, SM extends StateMachine<Command, Result>>
  extends LivenessOptions<Command, Result, SM> {
  /** The nodes that are alive. */
  readonly nodes: readonly NodeId[]
  readonly random: SimulationRandom
}

/** Runs the scenario. All faults must be healed first, and no membership change may be in progress. */
export async function expectServiceOfBareMajority<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  { random, mayAddNode }: { readonly random: SimulationRandom; readonly mayAddNode: boolean },
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  if (mayAddNode && idsWith(cluster, 'learner').length === 0 && random.chance(0.4)) await addLearner(options)
  const nodes = drawSurvivors(options, random)
  for (const node of cluster.ids) if (!nodes.includes(node)) cluster.inject({ type: 'crash', node })
  const excuses = { mayLackQuorum: () => false, leaderChanges: () => options.excuses?.leaderChanges() ?? 0 }
  const stage = { ...options, nodes, excuses, random }
  for (let left = random.integer(3, 5); left > 0 && cluster.invariants.violation === null; left--) {
    await reachMoment(stage)
    await request(options, { ...drawChange(stage), ...(random.chance(0.3) ? { via: random.pick(nodes) } : {}) })
  }
  await expectLiveness(stage)
  await expectSettledMembership(cluster, electionTimeoutMs)
  // Only members have to serve, so the check above passes if a change has removed every survivor.
  if (!canMakeProgress(cluster, nodes)) {
    cluster.invariants.fail('liveness', `no liveness: an unforced change left ${nodes.join(', ')} without a quorum`)
  }
  healAll(cluster)
  await expectLiveness(options)
}

async function addLearner<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  const node = Array.from({ length: MAX_VOTERS }, (_, at) => `n${at + 1}`).find((id) => !cluster.ids.includes(id))
  if (node === undefined) return
  cluster.setDisks(HEALTHY_DISK)
  await request(options, { type: 'add', node, suffrage: 'learner' })
  // With tiny limits in bytes, a long log takes more round trips than the check allows for. Wait while it is arriving.
  const lastIndex = (): number => cluster.process(node)?.disk.lastIndex ?? 0
  const hasCaughtUp = (): boolean => lastIndex() >= cluster.invariants.committed.lastIndex
  let previousIndex = -1
  while (lastIndex() > previousIndex) {
    previousIndex = lastIndex()
    await cluster.run(cluster.nowMs + electionTimeoutMs, hasCaughtUp)
  }
  await expectLiveness(options)
}

/** Returns a quorum that can't spare a node, and some of the learners. */
function drawSurvivors<Command, Result, SM extends StateMachine<Command, Result>>(
  { cluster }: LivenessOptions<Command, Result, SM>,
  random: SimulationRandom,
): readonly NodeId[] {
  const learners = idsWith(cluster, 'learner')
  let survivors = cluster.soundIds
  for (const node of random.shuffle(survivors)) {
    if (learners.includes(node) && random.chance(0.3)) continue
    const others = survivors.filter((id) => id !== node)
    if (canMakeProgress(cluster, others)) survivors = others
  }
  return survivors
}

async function reachMoment<Command, Result, SM extends StateMachine<Command, Result>>({
  cluster,
  electionTimeoutMs,
  nodes,
  random,
}: Stage<Command, Result, SM>): Promise<void> {
  const moment = random.pick(MOMENTS)
  const withinMs = REQUEST_TIMEOUTS * electionTimeoutMs
  if (moment === 'afterElection') await restartLeader(cluster, withinMs)
  await cluster.run(cluster.nowMs + withinMs, () => cluster.leader !== null)
  if (moment === 'afterRest') await cluster.run(cluster.nowMs + random.between(0, 2 * electionTimeoutMs))
  if (moment === 'afterTransfer') {
    const targets = idsWith(cluster, 'voter').filter((id) => nodes.includes(id) && id !== cluster.leader?.id)
    if (targets.length === 0) return
    const to = random.pick(targets)
    cluster.inject({ type: 'transfer', node: 'leader', to })
    await cluster.run(cluster.nowMs + electionTimeoutMs, () => cluster.leader?.id === to)
  }
  cluster.coverage.count(`point.bareMajority.${moment}`)
}

function drawChange<Command, Result, SM extends StateMachine<Command, Result>>({
  cluster,
  nodes,
  random,
}: Stage<Command, Result, SM>): ChangeFault {
  const voters = idsWith(cluster, 'voter')
  const learners = idsWith(cluster, 'learner')
  if (learners.length > 0 && random.chance(0.4)) {
    const node = random.pick(learners)
    if (!nodes.includes(node)) cluster.coverage.count('point.bareMajority.promotesDead')
    return { type: 'promote', node }
  }
  const members = random.shuffle([...voters, ...learners])
  const type = random.pick(['remove', 'demote', 'members'] as const)
  if (type !== 'members') return { type, node: random.pick(type === 'remove' ? members : voters) }
  const voterCount = random.integer(1, members.length)
  return { type, voters: members.slice(0, voterCount), learners: members.slice(voterCount) }
}

/** Requests the change, and waits until the call has settled. */
async function request<Command, Result, SM extends StateMachine<Command, Result>>(
  { cluster, electionTimeoutMs }: LivenessOptions<Command, Result, SM>,
  change: ChangeFault,
): Promise<void> {
  const timeoutMs = REQUEST_TIMEOUTS * electionTimeoutMs
  cluster.inject({ ...change, timeoutMs })
  await cluster.run(cluster.nowMs + 2 * timeoutMs, () => !cluster.changes.hasOpenRequest)
}
