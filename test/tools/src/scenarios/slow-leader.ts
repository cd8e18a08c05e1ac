// Scenario: the leader's disk is slow in an otherwise healthy cluster, so the followers commit without it. Every call
// must succeed or be rejected, and no result may be lost on its way to the follower that forwarded the call (H116).
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Caller, CallerAction } from '../../../../dist/testing/cluster/caller.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { CallRecord } from '../../../../dist/testing/checkers/history.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { HEALTHY_DISK } from '../../../../dist/testing/disk/virtual-disk.js'

/** Number of sequential writes per node. */
const WRITES_PER_NODE = 3

/** Client id for this scenario's calls. */
const SLOW_LEADER_CLIENT = -2

interface SlowLeaderOptions<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly cluster: Cluster<Command, Result, SM>
  readonly caller: Caller<Command, Result, SM>
  readonly electionTimeoutMs: number
  readonly nextCommand: () => Command
}

/**
 * Fails the run if a call has an unknown outcome even though the leader did not change. All faults must be healed
 * first.
 */
export async function expectResultsOfSlowLeader<Command, Result, SM extends StateMachine<Command, Result>>(
  options: SlowLeaderOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  const { invariants, leader } = cluster
  if (invariants.violation !== null || leader === null) return
  // If a disk was permanently lost, every quorum may depend on the leader's disk.
  const { soundIds, ids } = cluster
  const others = soundIds.filter((id) => id !== leader.id)
  if (soundIds.length < ids.length && !canMakeProgress(cluster, others)) return
  const changes = invariants.leaderChanges
  const term = leader.current?.observer.state?.currentTerm
  leader.disk.speed = { ...HEALTHY_DISK, writeMs: [electionTimeoutMs / 50, electionTimeoutMs / 10] }
  const records: CallRecord[] = []
  let open = 0
  for (const process of cluster.processes) {
    const write = (count: number): void => {
      if (count === 0 || !process.isUp) return
      open += 1
      const { caller, nextCommand } = options
      const commands = [nextCommand()]
      // A node that hasn't heard of this leader forwards to the previous one, and can't learn the outcome from it.
      const isCurrent = process.current?.observer.state?.currentTerm === term
      const action: CallerAction<Command, SM> = { type: 'propose', commands, asMany: false, input: 'slowLeader' }
      caller.call({ process, client: SLOW_LEADER_CLIENT, action, timeoutMs: 3 * electionTimeoutMs }, (record) => {
        open -= 1
        if (isCurrent) records.push(record)
        write(count - 1)
      })
    }
    if (isMember(cluster, process.id)) write(WRITES_PER_NODE)
  }
  await cluster.run(cluster.nowMs + 4 * WRITES_PER_NODE * electionTimeoutMs, () => open === 0)
  leader.disk.speed = HEALTHY_DISK
  // Delayed messages may have caused a leader change, in which case unknown outcomes are legitimate.
  if (invariants.leaderChanges !== changes || cluster.leader !== leader) return
  // A node stops when it detects disk corruption. A separate check verifies that the stop was justified.
  const failed = records.find(({ outcome, errorCode }) => outcome === 'unknown' && errorCode !== 'RAFT_STOPPED')
  if (failed === undefined) return
  const { number, node, errorCode } = failed
  const problem = `call ${number} on ${node} has an unknown end (${errorCode}), though only the disk of the leader is slow`
  invariants.fail('known-outcome', `${problem} (H116)`)
}
