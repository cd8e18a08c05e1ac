// What several scenarios ask of the members of a simulated cluster, or do to them.
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { ClusterView } from '../../../../dist/testing/cluster/cluster-view.js'
import { currentMembers } from '../../../../dist/testing/cluster/quorum-view.js'

/** Returns the sorted ids of the members that have this suffrage. */
export function idsWith(cluster: ClusterView, suffrage: 'voter' | 'learner'): readonly NodeId[] {
  const members = currentMembers(cluster).members.filter((member) => member.suffrage === suffrage)
  return members.map(({ id }) => id).toSorted()
}

/** Forces an election without taking a node away. Returns once the former leader has started, or after `withinMs`. */
export async function restartLeader<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  withinMs: number,
): Promise<void> {
  const { leader } = cluster
  if (leader === null) return
  leader.crash()
  leader.start()
  await cluster.run(cluster.nowMs + withinMs, () => leader.state !== 'starting')
}

/** Gives a running node this election timeout, with the other timings in their default proportions to it. */
export function setTimings<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  id: NodeId,
  electionTimeoutMs: number,
): void {
  const process = cluster.process(id)
  if (process?.isUp !== true) return
  process.current?.node.reconfigure({
    electionTimeoutMs,
    heartbeatIntervalMs: electionTimeoutMs / 5,
    storageStallMs: 2 * electionTimeoutMs,
  })
}
