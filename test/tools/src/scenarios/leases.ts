// Scenario: once all faults are healed, a leader that receives lease reads must acquire a lease. Every voter must grant
// its promise, even after a restart.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Caller } from '../../../../dist/testing/cluster/caller.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'

/** Client id for this scenario's read. */
const LEASE_CLIENT = -4

/**
 * Deadline for acquiring a lease, in election timeouts. The first heartbeat after the read may only cause voters to
 * persist their promise duration.
 */
const LEASE_TIMEOUTS = 2

interface LeaseOptions<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly cluster: Cluster<Command, Result, SM>
  readonly caller: Caller<Command, Result, SM>
  readonly electionTimeoutMs: number
  readonly query: (stateMachine: SM) => unknown
}

/** Fails the run if the leader has no lease soon after a read. All faults must be healed first. */
export async function expectLease<Command, Result, SM extends StateMachine<Command, Result>>({
  cluster,
  caller,
  electionTimeoutMs,
  query,
}: LeaseOptions<Command, Result, SM>): Promise<void> {
  const { invariants, leader } = cluster
  const current = leader?.current ?? null
  if (leader === null || current === null || !canMakeProgress(cluster, cluster.soundIds)) return
  const timeoutMs = LEASE_TIMEOUTS * electionTimeoutMs
  caller.call({
    process: leader,
    client: LEASE_CLIENT,
    timeoutMs,
    action: { type: 'read', consistency: 'lease', query, input: 'lease' },
  })
  const changes = invariants.leaderChanges
  const hasLease = (): boolean => current.node.status().leaseRemainingMs > 0
  await cluster.run(cluster.nowMs + timeoutMs, hasLease)
  // A leader that started a leadership transfer has no lease for the rest of its term.
  const mayHaveNone = current.observer.coreState?.hasEndedLease === true || invariants.leaderChanges !== changes
  if (!mayHaveNone && !hasLease()) {
    invariants.fail(
      'liveness',
      `no liveness: ${leader.id} leads and has no lease ${timeoutMs} ms after a read by lease`,
    )
  }
}
