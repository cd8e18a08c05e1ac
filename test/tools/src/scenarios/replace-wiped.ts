// Scenario: an operator replaces a member whose disk was wiped, by removing it and adding it back with its new store.
// Fails the run if the replacement doesn't complete.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { hasLostStore } from '../../../../dist/testing/cluster/wiped-disk.js'

/** Deadline for each of the two steps (remove, add back), in election timeouts. */
const REPLACE_TIMEOUTS = 60

/** The operator's retry interval, in election timeouts. */
const RETRY_TIMEOUTS = 3

/** Replaces every member whose disk was wiped. Returns whether there was one. */
export async function replaceWiped<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  electionTimeoutMs: number,
): Promise<boolean> {
  const { invariants } = cluster
  let wasNeeded = false
  for (const { id: node, disk } of cluster.processes) {
    const isLost = (): boolean => hasLostStore(invariants.configurations.newest?.configuration, node, disk)
    if (!isLost() || invariants.violation !== null) continue
    if (!canMakeProgress(cluster, cluster.soundIds)) {
      cluster.coverage.count('liveness.needsOthers')
      continue
    }
    wasNeeded = true
    cluster.coverage.count('point.wipedReplaced')
    const steps = [
      { fault: { type: 'remove', node }, isDone: () => !isLost() },
      { fault: { type: 'add', node }, isDone: () => isMember(cluster, node) && cluster.soundIds.includes(node) },
    ] as const
    for (const { fault, isDone } of steps) {
      const untilMs = cluster.nowMs + REPLACE_TIMEOUTS * electionTimeoutMs
      while (!isDone() && cluster.nowMs < untilMs && invariants.violation === null) {
        cluster.inject({ ...fault, timeoutMs: RETRY_TIMEOUTS * electionTimeoutMs })
        await cluster.run(cluster.nowMs + RETRY_TIMEOUTS * electionTimeoutMs, isDone)
      }
      if (!isDone()) {
        invariants.fail('liveness', `no liveness: ${node}, whose disk was wiped, could not be replaced (${fault.type})`)
      }
    }
  }
  return wasNeeded
}
