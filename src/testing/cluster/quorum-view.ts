// Which nodes a simulated cluster needs now, and which are its members. Both follow from the logs of the nodes, and
// change whenever a configuration takes effect on some node.
import type { Configuration, NodeId } from '../../core/types.js'
import type { ClusterView, ProcessView } from './cluster-view.js'
import { configurationIn, type HeldConfiguration } from '../checkers/committed-log.js'
import { isQuorumOf } from '../checkers/configuration-checker.js'
import { hasLostStore } from './wiped-disk.js'

/** The configuration that the leader of the latest term uses, or else the newest that is committed. */
export function currentMembers(cluster: ClusterView): Configuration {
  const held = cluster.leader?.current?.witness.configuration ?? cluster.invariants.configurations.newest
  return held?.configuration ?? { members: [], votersOutgoing: [] }
}

/**
 * Whether the node must serve. It must be a member, with its current store, of the committed configuration and of the
 * one that the leader uses. Before bootstrap, it must be listed.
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
 * Whether these nodes can continue on their own, whichever of them leads. They must be a quorum of the newest committed
 * configuration, and of each later one that one of them holds. A disk that was put back counts again when it has caught
 * up: until then the others may rightly refuse to elect anybody with its help.
 */
export function canGoOn(cluster: ClusterView, nodes: readonly NodeId[]): boolean {
  const { newest } = cluster.invariants.configurations
  // Until the cluster is created, it needs every listed node.
  if (newest === null || newest.index === 1) return cluster.canFound(nodes)
  const later = cluster.processes.flatMap((process) => {
    const held = nodes.includes(process.id) ? heldBy(process) : null
    return held === null || held.index <= newest.index ? [] : [held]
  })
  const counts = (id: NodeId): boolean =>
    nodes.includes(id) && (cluster.process(id)?.disk.past.forgotten ?? null) === null
  return [newest, ...later].every(({ configuration }) => isQuorumOf(configuration, counts))
}

/** The configuration in effect on the node, now or when it starts. */
function heldBy({ current, disk }: ProcessView): HeldConfiguration | null {
  const held = current?.witness.configuration ?? null
  if (held !== null) return held
  for (const entry of [...disk.entries].reverse()) {
    const configuration = configurationIn(entry)
    if (configuration !== null) return configuration
  }
  return null
}

/** Remembers an answer until a configuration or the leader changes. */
export function whileUnchanged<Answer>(cluster: ClusterView, ask: () => Answer): () => Answer {
  let known: { readonly version: number; readonly leader: NodeId | null; readonly answer: Answer } | null = null
  return () => {
    const { configurations } = cluster.invariants
    const leader = cluster.leader?.id ?? null
    if (known?.version !== configurations.version || known.leader !== leader)
      known = { version: configurations.version, leader, answer: ask() }
    return known.answer
  }
}
