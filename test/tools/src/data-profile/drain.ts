// Checks that the cluster recovers after the faults: it reaches the newest state version, and every job finishes,
// except for parents that wait for a failed child.
import type { ClusterState } from '../../../../dist/cluster/state/cluster-state.js'
import { NEWEST_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { DataMember } from './data-member.js'

/** Extra time allowed for the recovery, in ms, to cover the cluster layer's fixed delays such as call timeouts. */
const FIXED_DELAYS_MS = 20_000

interface DrainOptions {
  readonly cluster: LayerCluster
  /** Each process's latest incarnation. */
  readonly members: ReadonlyMap<NodeId, DataMember>
  readonly aliveMs: number
  readonly electionTimeoutMs: number
}

export async function expectDrainedQueues({
  cluster,
  members,
  aliveMs,
  electionTimeoutMs,
}: DrainOptions): Promise<void> {
  const withinMs = FIXED_DELAYS_MS + 30 * aliveMs + 20 * electionTimeoutMs
  const untilMs = cluster.nowMs + withinMs
  const problemsOf = (id: NodeId): string[] => {
    const state = cluster.process(id)?.current?.stateMachine.state
    return (state === undefined ? ['is down'] : problemsIn(state)).map((problem) => `${id} ${problem}`)
  }
  const ending = new Set<DataMember>()
  let problems: readonly string[]
  // Stop the workloads on every pass of the loop, because a late call from the fault phase may still pause a queue or
  // declare a schedule.
  do {
    const member = members.get(cluster.leader?.id ?? '')
    if (member !== undefined && !ending.has(member)) {
      const done = (): boolean => ending.delete(member)
      ending.add(member)
      member.end().then(done, done)
    }
    await cluster.run(cluster.nowMs + aliveMs)
    problems = cluster.ids.flatMap(problemsOf)
  } while (problems.length > 0 && cluster.nowMs < untilMs && cluster.invariants.violation === null)
  if (problems.length === 0) return
  cluster.invariants.fail('liveness', `no liveness ${withinMs} ms after the faults: ${problems.join(', ')}`)
}

function problemsIn({ parts, versionInForce }: ClusterState): string[] {
  const problems = versionInForce < NEWEST_VERSION ? [`is still on version ${versionInForce}`] : []
  for (const { name, jobs } of parts.queues.tables()) {
    for (const { id, state } of jobs.values()) {
      if (state !== 'done' && state !== 'failed') problems.push(`has the job ${id} of ${name} in '${state}'`)
    }
  }
  for (const { name, jobs, families } of parts.bullmq.store.tables.values()) {
    for (const { id, stage } of jobs.values()) {
      const children = [...(families.get(id)?.unprocessed.values() ?? [])]
      const isWaiting = stage === 'waiting-children' && children.some((child) => parts.bullmq.store.job(child))
      if (stage !== 'completed' && stage !== 'failed' && !isWaiting) problems.push(`has ${name}:${id} in '${stage}'`)
    }
  }
  return problems
}
