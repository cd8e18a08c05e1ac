// The final checks of every run: every call settles, all replicas agree, and every node stops.
import { isDeepStrictEqual } from 'node:util'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { Cluster } from '../cluster/cluster.js'
import { canMakeProgress, isMember } from '../cluster/quorum-view.js'
import { STOP_BOUND_MS } from '../cluster/simulated-process.js'

/** Waits for the calls that are still open. A call that is open after `withinMs` is a violation. */
export async function settleCalls<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  withinMs: number,
): Promise<void> {
  const isOpen = (): boolean => cluster.history.records.some(({ outcome }) => outcome === 'open')
  await cluster.run(cluster.nowMs + withinMs, () => !isOpen())
  cluster.changes.checkSettled()
}

/** Checks that every running node applies all committed entries, and that all of them reach the same state. */
export async function expectAgreement<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  { withinMs, query }: { withinMs: number; query: (stateMachine: SM) => unknown },
): Promise<void> {
  const { committed } = cluster.invariants
  // Skip the check if the nodes with intact disks can't form a quorum, which can happen if members were removed while a
  // disk was lost.
  if (!canMakeProgress(cluster, cluster.soundIds)) return cluster.coverage.count('liveness.needsOthers')
  const isBehind = (): boolean => {
    return cluster.processes.some((process) => {
      return (
        process.isUp &&
        isMember(cluster, process.id) &&
        (process.current?.observer.state?.lastApplied ?? 0) < committed.lastIndex
      )
    })
  }
  await cluster.run(cluster.nowMs + withinMs, () => !isBehind())
  if (isBehind()) {
    return cluster.invariants.fail('agreement', `not every node applied up to ${committed.lastIndex} in ${withinMs} ms`)
  }
  const machines = cluster.processes.flatMap(({ id, isUp, current }) => {
    return isUp && current !== null && isMember(cluster, id) ? [{ id, value: query(current.stateMachine) }] : []
  })
  const [first, ...others] = machines
  for (const { id, value } of others) {
    if (!isDeepStrictEqual(value, first?.value)) {
      cluster.invariants.fail('same-states', `${id} and ${first?.id} hold different states at the end`)
    }
  }
}

/** Stops every node gracefully. Each must stop within a time limit. */
export async function stopAll<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
): Promise<void> {
  for (const process of cluster.processes) process.stop()
  await cluster.run(cluster.nowMs + STOP_BOUND_MS, () => cluster.processes.every(({ state }) => state === 'down'))
}
