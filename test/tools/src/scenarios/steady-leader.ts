// Scenario: a node that is in contact with its leader must not help replace it (thesis §4.2.3, §9.6). One node stays
// partially connected in an otherwise healthy cluster, and the leader must not change. It runs for many election
// timeouts, because disruption takes that long to appear (H9, H13, H14).
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { describe } from '../../../../dist/testing/checkers/configuration-checker.js'
import type { ClusterView } from '../../../../dist/testing/cluster/cluster-view.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'

/** Duration of the partial partition, in election timeouts. */
const STEADY_TIMEOUTS = 12

/**
 * A `deaf` node receives no messages at all. In the other cases only its link to the leader is cut, in one or both
 * directions.
 */
const PARTITION_KINDS = ['deaf', 'parted', 'leaderUnheard', 'unheardByLeader'] as const

/**
 * Runs the cluster with one node partially partitioned. All faults must be healed first. Does nothing if the quorum
 * needs every node.
 */
export async function expectSteadyLeader<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  { electionTimeoutMs, random }: { readonly electionTimeoutMs: number; readonly random: SimulationRandom },
): Promise<void> {
  const { invariants, soundIds } = cluster
  const leader = cluster.leader?.id
  const mayMiss = (outcast: NodeId): boolean =>
    canMakeProgress(
      cluster,
      soundIds.filter((id) => id !== outcast),
    )
  const others = soundIds.filter((id) => id !== leader && mayMiss(id))
  if (leader === undefined || others.length === 0) return
  const outcast = random.pick(others)
  const partitionKind = random.pick(PARTITION_KINDS)
  cluster.coverage.count(`steady.${partitionKind}`)
  part(cluster, { leader, outcast }, partitionKind)
  const changesBefore = invariants.leaderChanges
  const votersBefore = votersOf(cluster)
  const term = cluster.leader?.current?.observer.state?.currentTerm ?? 0
  const automaticBefore = invariants.transfers.automaticCount(term)
  await cluster.run(cluster.nowMs + STEADY_TIMEOUTS * electionTimeoutMs)
  const changes = invariants.leaderChanges - changesBefore
  // A delayed change of voters may still remove the leader, or make its quorum depend on the partitioned node.
  if (votersOf(cluster) !== votersBefore || !mayMiss(outcast)) return cluster.network.heal()
  // A leadership transfer may also replace the leader, through a delayed TimeoutNow or because the leader hands over
  // before taking a snapshot. Transfers bypass leader stickiness by design. But the partition itself must not make the
  // leader start a transfer.
  if (invariants.transfers.wasAccepted(term) && invariants.transfers.automaticCount(term) === automaticBefore) {
    return cluster.network.heal()
  }
  const trouble = `${outcast} was ${partitionKind}, and all others heard ${leader}`
  if (changes > 0) invariants.fail('leader-changes', `leadership moved ${changes} times while ${trouble} (H9, H14)`)
  // A leader that steps down without a successor doesn't change the count.
  if (cluster.leader?.id !== leader) {
    invariants.fail('leader-changes', `${leader} leads no more, and nobody followed it, while ${trouble} (H9)`)
  }
  cluster.network.heal()
}

function votersOf({ invariants }: ClusterView): string | null {
  const { newest } = invariants.configurations
  return newest === null ? null : describe(newest.configuration)
}

function part<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  { leader, outcast }: { readonly leader: NodeId; readonly outcast: NodeId },
  partitionKind: (typeof PARTITION_KINDS)[number],
): void {
  const cut = (from: NodeId, to: NodeId): void => cluster.inject({ type: 'cut', from, to })
  if (partitionKind === 'deaf') for (const id of cluster.ids) if (id !== outcast) cut(id, outcast)
  if (partitionKind === 'parted' || partitionKind === 'leaderUnheard') cut(leader, outcast)
  if (partitionKind === 'parted' || partitionKind === 'unheardByLeader') cut(outcast, leader)
}
