// Checks that the cluster layer recovers after the faults, even if one process is permanently gone: everything it held
// must be released.
import type { ClusterAnswer, ClusterCommand } from '../../../../dist/cluster/state/cluster-state.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { LayerMachine } from './layer-machine.js'
import type { Follower, MapChecker } from './map-checker.js'
import type { Member } from './member.js'

export type LayerCluster = Cluster<ClusterCommand, ClusterAnswer, LayerMachine>

interface RecoveryOptions {
  readonly cluster: LayerCluster
  /** Returns the member for a process's current incarnation. */
  readonly memberOf: (id: NodeId) => Member | undefined
  readonly followerOf: (id: NodeId) => Follower
  readonly map: MapChecker
  readonly aliveMs: number
  readonly electionTimeoutMs: number
}

/**
 * Allowance in the liveness bound for the layer's fixed delays, in ms: call timeouts, and the backoff after a failed
 * task.
 */
const FIXED_DELAYS_MS = 20_000

/**
 * Runs until each of these processes has acquired each lock, has seen every job finish and has caught up with the map,
 * and a task holds each role. So everything that no task holds can be acquired.
 */
export async function expectService(options: RecoveryOptions, ids: readonly NodeId[], when: string): Promise<void> {
  const { cluster, memberOf, followerOf, map, aliveMs, electionTimeoutMs } = options
  const withinMs = FIXED_DELAYS_MS + 10 * aliveMs + 20 * electionTimeoutMs
  const waiting = new Set(ids)
  const asked = new Map<NodeId, Member>()
  let isOver = false
  const attempt = async (id: NodeId): Promise<void> => {
    while (!isOver && waiting.has(id)) {
      const member = memberOf(id)
      const isReady = cluster.process(id)?.isUp === true && member !== undefined
      if (isReady) asked.set(id, member)
      const hasTaken = isReady && (await hasTakenEach(member))
      asked.delete(id)
      if (hasTaken) waiting.delete(id)
      else await new Promise<void>((resolve) => void cluster.timeline.after(electionTimeoutMs / 4, resolve))
    }
  }
  for (const id of ids) void attempt(id)
  const problemOf = (id: NodeId): string | null => {
    const state = cluster.process(id)?.current?.stateMachine.state
    if (waiting.has(id)) return 'did not get each lock'
    const unavailable = memberOf(id)?.unavailable
    if (unavailable !== undefined) return `can't acquire ${unavailable}`
    if (state?.nextDue() !== null) return 'has keys or jobs whose time does not come'
    const isOpen = [...state.parts.queues.tables()].some(({ counts }) => counts.waiting + counts.running > 0)
    if (isOpen) return 'has jobs that do not end'
    return followerOf(id).version < map.version
      ? `follows the map up to ${followerOf(id).version} of ${map.version}`
      : null
  }
  await cluster.run(cluster.nowMs + withinMs, () => {
    // A job may have killed its process at the very end of the fault phase. That incarnation never responds, so retry
    // with the next one.
    for (const [id, member] of asked) if (memberOf(id) !== member && asked.delete(id)) void attempt(id)
    return ids.every((id) => problemOf(id) === null)
  })
  isOver = true
  if (cluster.invariants.violation !== null) return
  const problems = ids.flatMap((id) => (problemOf(id) === null ? [] : [`${id} ${problemOf(id)}`]))
  if (problems.length === 0) return
  cluster.invariants.fail('liveness', `no liveness ${withinMs} ms after ${when}: ${problems.join(', ')}`)
}

async function hasTakenEach(member: Member): Promise<boolean> {
  try {
    await member.takeEach(Number.POSITIVE_INFINITY)
    return true
  } catch {
    return false
  }
}
