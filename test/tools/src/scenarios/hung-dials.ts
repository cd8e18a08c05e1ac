// A connected peer is reachable. The leader dies, and from that moment on no dial succeeds or fails. Nodes that were connected before
// must elect another leader and serve, whatever connections they have (H95).
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import { canGoOn } from '../../../../dist/testing/cluster/quorum-view.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'

/** All faults must be healed first. Does nothing if the others aren't enough, or some of them aren't connected. */
export async function expectServiceWithoutDials<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster } = options
  const { network, leader, soundIds, invariants, coverage } = cluster
  if (invariants.violation !== null || leader === null) return
  const nodes = soundIds.filter((id) => id !== leader.id)
  const areConnected = nodes.every((one) => nodes.every((other) => one === other || network.areConnected(one, other)))
  if (!areConnected || !canGoOn(cluster, nodes)) return
  coverage.count('point.liveWithoutDials')
  for (const node of cluster.ids) {
    cluster.inject({ type: 'address', node, is: 'silent', forMs: Number.POSITIVE_INFINITY })
  }
  leader.crash()
  await expectLiveness({ ...options, nodes })
  healAll(cluster)
  await expectLiveness(options)
}
