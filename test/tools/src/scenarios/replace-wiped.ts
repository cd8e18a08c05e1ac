// What an operator does about a member whose disk was wiped: removes it, and adds it again with its new store. Fails the run if
// that doesn't work.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { canGoOn, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { hasLostStore } from '../../../../dist/testing/cluster/wiped-disk.js'

/** Election timeouts within which a member must be removed, and again within which it must be a member again. */
const REPLACE_TIMEOUTS = 60

/** Election timeouts until the operator tries again. */
const PATIENCE_TIMEOUTS = 3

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
    if (!canGoOn(cluster, cluster.soundIds)) {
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
        cluster.inject({ ...fault, timeoutMs: PATIENCE_TIMEOUTS * electionTimeoutMs })
        await cluster.run(cluster.nowMs + PATIENCE_TIMEOUTS * electionTimeoutMs, isDone)
      }
      if (!isDone())
        invariants.fail('liveness', `no liveness: ${node}, whose disk was wiped, could not be replaced (${fault.type})`)
    }
  }
  return wasNeeded
}
