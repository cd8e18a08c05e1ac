// What all running nodes of a simulated cluster hold at one moment, as data.
import type { LogEntry, LogIndex, NodeId, Role, Term } from '../../core/types.js'
import type { NodeObserver } from '../checkers/node-observer.js'

/** What a running node holds at one moment. */
export interface NodeMoment {
  /** Its id. */
  readonly id: NodeId
  /** Its role. */
  readonly role: Role
  /** The latest term that it has seen. */
  readonly currentTerm: Term
  /** Index of `log[0]`. A snapshot holds what came before. */
  readonly firstIndex: LogIndex
  /** The entries in its log. */
  readonly log: readonly LogEntry[]
  /** It knows that a majority has everything up to this index. */
  readonly commitIndex: LogIndex
  /** Its state machine has applied everything up to this index. */
  readonly lastApplied: LogIndex
}

/** The running nodes at one moment. */
export type ClusterMoment = readonly NodeMoment[]

interface Observed {
  readonly processes: readonly {
    readonly id: NodeId
    readonly current: { readonly witness: Pick<NodeObserver, 'coreState' | 'entries'> } | null
  }[]
}

/** Nodes that are down, or that have not read their disk yet, are left out. */
export function momentOf({ processes }: Observed): ClusterMoment {
  return processes.flatMap(({ id, current }) => {
    const state = current?.witness.coreState ?? null
    if (current === null || state === null) return []
    const { role, currentTerm, commitIndex, lastApplied, log } = state
    const firstIndex = log.baseIndex + 1
    return [{ id, role, currentTerm, firstIndex, log: current.witness.entries, commitIndex, lastApplied }]
  })
}
