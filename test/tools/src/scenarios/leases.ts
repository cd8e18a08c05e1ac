// With nothing wrong any more, a leader whose clients read by lease must get one: every voter promises, even one that
// has restarted.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Caller } from '../../../../dist/testing/cluster/caller.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'

/** Client number of the read. */
const LEASE_CLIENT = -4

/** Election timeouts within which it must have a lease. The first heartbeat after the read may only make voters store how long they promise. */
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
  // Without all disks there may be too few voters that answer in time.
  if (leader === null || current === null || cluster.soundIds.length < cluster.ids.length) return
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
  // A leader that told another node to take over has no lease for the rest of its term.
  const mayHaveNone = current.witness.coreState?.hasEndedLease === true || invariants.leaderChanges !== changes
  if (!mayHaveNone && !hasLease())
    invariants.fail(
      'liveness',
      `no liveness: ${leader.id} leads and has no lease ${timeoutMs} ms after a read by lease`,
    )
}
