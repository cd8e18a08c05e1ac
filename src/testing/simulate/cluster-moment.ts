// The state of all running nodes of a simulated cluster at one point in time, as plain data.
import type { LogEntry, LogIndex, NodeId, Role, Term } from '../../core/types.js'
import type { NodeObserver } from '../checkers/node-observer.js'

/** The state of a running node at one point in time. */
export interface NodeMoment {
  /** The node's id. */
  readonly id: NodeId
  /** The node's current role. */
  readonly role: Role
  /** The latest term that the node has seen. */
  readonly currentTerm: Term
  /** Index of `log[0]`. Earlier entries are covered by a snapshot. */
  readonly firstIndex: LogIndex
  /** The entries in the node's log. */
  readonly log: readonly LogEntry[]
  /** The highest index that the node knows to be committed. */
  readonly commitIndex: LogIndex
  /** The highest index applied to the node's state machine. */
  readonly lastApplied: LogIndex
}

/** The state of all running nodes at one point in time. */
export type ClusterMoment = readonly NodeMoment[]

interface Observed {
  readonly processes: readonly {
    readonly id: NodeId
    readonly current: { readonly observer: Pick<NodeObserver, 'coreState' | 'entries'> } | null
  }[]
}

/** Captures the state of the running nodes, omitting nodes that are down or have not read their disk yet. */
export function momentOf({ processes }: Observed): ClusterMoment {
  return processes.flatMap(({ id, current }) => {
    const state = current?.observer.coreState ?? null
    if (current === null || state === null) return []
    const { role, currentTerm, commitIndex, lastApplied, log } = state
    const firstIndex = log.baseIndex + 1
    return [{ id, role, currentTerm, firstIndex, log: current.observer.entries, commitIndex, lastApplied }]
  })
}
