// Scenario: existing connections must be enough. The leader crashes and from then on every dial hangs. Nodes that were
// already connected must elect a new leader and serve requests over whichever connections they have (H95).
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'

/**
 * Runs the scenario. All faults must be healed first. Does nothing if the remaining nodes lack a quorum or aren't all
 * connected.
 */
export async function expectServiceWithoutDials<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster } = options
  const { network, leader, soundIds, invariants, coverage } = cluster
  if (invariants.violation !== null || leader === null) return
  const nodes = soundIds.filter((id) => id !== leader.id)
  const areConnected = nodes.every((one) => nodes.every((other) => one === other || network.areConnected(one, other)))
  if (!areConnected || !canMakeProgress(cluster, nodes)) return
  coverage.count('point.liveWithoutDials')
  for (const node of cluster.ids) {
    cluster.inject({ type: 'address', node, is: 'silent', forMs: Number.POSITIVE_INFINITY })
  }
  leader.crash()
  await expectLiveness({ ...options, nodes })
  healAll(cluster)
  await expectLiveness(options)
}
