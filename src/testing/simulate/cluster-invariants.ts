// The five invariants of Raft (figure 3 of the paper), each as one function over a sequence of cluster states. They are
// kept short for readability. The simulator's invariant checker enforces the same rules after each event, without
// scanning whole logs.
import type { LogEntry, LogIndex, NodeId, Term } from '../../core/types.js'
import type { ClusterMoment, NodeMoment } from './cluster-moment.js'
import { equalBytes } from '../../base/values.js'

/** An invariant over a sequence of cluster states. Returns a description of the violation, or null. */
export type ClusterInvariant = (moments: readonly ClusterMoment[]) => string | null

/** Election safety: a term has at most one leader. */
export const electionSafety: ClusterInvariant = (moments) => {
  const leaders = new Map<Term, NodeId>()
  for (const { id, role, currentTerm } of moments.flat()) {
    if (role !== 'leader') continue
    const other = leaders.get(currentTerm) ?? id
    if (other !== id) return `${other} and ${id} both lead term ${currentTerm}`
    leaders.set(currentTerm, id)
  }
  return null
}

/** Leader append-only: a leader never changes or removes an entry of its own log. */
export const leaderAppendOnly: ClusterInvariant = (moments) => {
  const before = new Map<NodeId, NodeMoment>()
  for (const node of moments.flat()) {
    const earlier = before.get(node.id)
    before.set(node.id, node)
    if (node.role !== 'leader' || earlier?.role !== 'leader' || earlier.currentTerm !== node.currentTerm) continue
    const lost = earlier.log.find((entry) => entry.index >= node.firstIndex && !holds(node, entry))
    if (lost !== undefined) return `${node.id} leads term ${node.currentTerm} and replaced its entry ${lost.index}`
  }
  return null
}

/** Log matching: if two logs hold an entry with the same index and term, they are identical up to that entry. */
export const logMatching: ClusterInvariant = (moments) => {
  // It is enough to compare each entry and the term of its predecessor: by induction, all earlier entries then match
  // too.
  const known = new Map<string, { readonly entry: LogEntry; readonly previousTerm: Term | undefined }>()
  for (const { id, log } of moments.flat()) {
    for (const [at, entry] of log.entries()) {
      const place = `entry ${entry.index} of term ${entry.term}`
      const previousTerm = log[at - 1]?.term
      const other = known.get(place)
      if (other !== undefined && !isSame(other.entry, entry)) return `${id} holds another ${place} than others`
      if (other?.previousTerm !== undefined && previousTerm !== undefined && other.previousTerm !== previousTerm) {
        return `${id} holds ${place} after a different entry than other nodes`
      }
      known.set(place, { entry, previousTerm: previousTerm ?? other?.previousTerm })
    }
  }
  return null
}

/** Leader completeness: an entry committed in a term is in the log of the leader of every later term. */
export const leaderCompleteness: ClusterInvariant = (moments) => {
  const committed = new Map<LogIndex, { readonly entry: LogEntry; readonly inTerm: Term }>()
  for (const { log, commitIndex, currentTerm } of moments.flat()) {
    for (const entry of log) {
      const inTerm = Math.min(currentTerm, committed.get(entry.index)?.inTerm ?? currentTerm)
      if (entry.index <= commitIndex) committed.set(entry.index, { entry, inTerm })
    }
  }
  for (const leader of moments.flat().filter(({ role }) => role === 'leader')) {
    for (const { entry, inTerm } of committed.values()) {
      if (inTerm >= leader.currentTerm || entry.index < leader.firstIndex || holds(leader, entry)) continue
      return `${leader.id} leads term ${leader.currentTerm} without entry ${entry.index}, committed in term ${inTerm}`
    }
  }
  return null
}

/** State machine safety: no two nodes apply different entries at the same index. */
export const stateMachineSafety: ClusterInvariant = (moments) => {
  const applied = new Map<LogIndex, { readonly entry: LogEntry; readonly by: NodeId }>()
  for (const { id, log, lastApplied } of moments.flat()) {
    for (const entry of log) {
      if (entry.index > lastApplied) break
      const { entry: other, by } = applied.get(entry.index) ?? { entry, by: id }
      if (!isSame(other, entry)) return `${by} and ${id} applied different entries at ${entry.index}`
      applied.set(entry.index, { entry, by })
    }
  }
  return null
}

function holds({ log, firstIndex }: NodeMoment, entry: LogEntry): boolean {
  const held = log[entry.index - firstIndex]
  return held !== undefined && isSame(held, entry)
}

function isSame(one: LogEntry, other: LogEntry): boolean {
  if (one === other) return true
  if (one.index !== other.index || one.term !== other.term || one.type !== other.type) return false
  return equalBytes(one.data, other.data)
}
