// Determines the current members of a simulated cluster and the nodes it needs for a quorum. Both are derived from the
// nodes' logs, and change whenever a configuration takes effect on any node.
import type { Configuration, NodeId } from '../../core/types.js'
import type { ClusterView, ProcessView } from './cluster-view.js'
import { configurationIn, type IndexedConfiguration } from '../checkers/committed-log.js'
import { isQuorumOf } from '../checkers/configuration-checker.js'
import { hasLostStore } from './wiped-disk.js'

/** Returns the configuration used by the leader of the latest term, or else the newest committed one. */
export function currentMembers(cluster: ClusterView): Configuration {
  const held = cluster.leader?.current?.observer.configuration ?? cluster.invariants.configurations.newest
  return held?.configuration ?? { members: [], votersOutgoing: [] }
}

/**
 * Returns whether the node is expected to serve requests: both the committed configuration and the leader's must list
 * it with its current store, not a wiped one. Before bootstrap, it must be in the bootstrap list.
 */
export function isMember(cluster: ClusterView, id: NodeId): boolean {
  const disk = cluster.process(id)?.disk
  const named = (configuration: Configuration | undefined): boolean => {
    const isThere = configuration?.members.some((member) => member.id === id) ?? false
    return isThere && disk !== undefined && !hasLostStore(configuration, id, disk)
  }
  if (cluster.invariants.configurations.newest === null) return cluster.isListed(id)
  return named(currentMembers(cluster)) && named(cluster.invariants.configurations.newest?.configuration)
}

/**
 * Returns whether these nodes can make progress on their own, whichever of them leads. They must form a quorum of the
 * newest committed configuration, and of every later configuration in any of their logs. A node whose disk was rolled
 * back counts only once it has caught up, because until then its vote may rightly be disregarded.
 */
export function canMakeProgress(cluster: ClusterView, nodes: readonly NodeId[]): boolean {
  const { newest } = cluster.invariants.configurations
  // Until the cluster is bootstrapped, it needs every node in the bootstrap list.
  if (newest === null || newest.index === 1) return cluster.canBootstrap(nodes)
  const later = cluster.processes.flatMap((process) => {
    const held = nodes.includes(process.id) ? heldBy(process) : null
    return held === null || held.index <= newest.index ? [] : [held]
  })
  const counts = (id: NodeId): boolean =>
    nodes.includes(id) && (cluster.process(id)?.disk.past.forgotten ?? null) === null
  return [newest, ...later].every(({ configuration }) => isQuorumOf(configuration, counts))
}

/** Returns the configuration in effect on the node or, if it is down, the one it will start with. */
function heldBy({ current, disk }: ProcessView): IndexedConfiguration | null {
  const held = current?.observer.configuration ?? null
  if (held !== null) return held
  for (const entry of [...disk.entries].reverse()) {
    const configuration = configurationIn(entry)
    if (configuration !== null) return configuration
  }
  return null
}

/** Returns a function that caches the result of `ask` until the leader or any node's configuration changes. */
export function memoizeUntilChange<Answer>(cluster: ClusterView, ask: () => Answer): () => Answer {
  let known: { readonly version: number; readonly leader: NodeId | null; readonly answer: Answer } | null = null
  return () => {
    const { configurations } = cluster.invariants
    const leader = cluster.leader?.id ?? null
    if (known?.version !== configurations.version || known.leader !== leader) {
      known = { version: configurations.version, leader, answer: ask() }
    }
    return known.answer
  }
}
