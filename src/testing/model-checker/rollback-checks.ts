// Checks the invariants for a cluster in which one node's disk was rolled back (H131). Also identifies the runs to skip
// because they add a second failure, which the core doesn't claim to tolerate. Both rely on the checker's own
// bookkeeping (ghost-state.ts).
import { hasQuorum } from '../../core/quorum.js'
import type { LogIndex } from '../../core/types.js'
import type { CommittedEntry } from './history.js'
import type { BrokenInvariant } from './invariants.js'
import { nodeId } from './model.js'
import type { NodeState } from './node-state.js'
import type { Packet } from './packet.js'
import type { Leadership, Vote } from './ghost-state.js'

/**
 * Additional failures that the Raft core can't tolerate in combination with a disk rollback. The README describes each.
 */
export type SecondFailure = 'nobody was told' | 'only the index was told' | 'vote given again' | 'later term forgotten'

/** A node together with a term and a log: either its current term and log, or those it had when it won an election. */
export interface Holder extends Leadership {
  readonly state: NodeState
}

/** A committed entry that a leader lacks. */
interface Missing {
  readonly leader: Holder
  readonly index: LogIndex
  readonly entry: CommittedEntry
}

/**
 * Returns the `SecondFailure` that this step adds to the node's earlier disk rollback, such as voting twice in a term,
 * or null if it adds none.
 * @param after - the node after the step
 */
export function secondFailureOfStep(after: NodeState, sent: readonly Packet[]): SecondFailure | null {
  const { node, core, ghost } = after
  const { termBefore, votes, heardTerm } = ghost
  if (termBefore === null) return null
  const forgotten = votes.filter(({ isAfterRollback }) => !isAfterRollback)
  // Repeating a vote that the disk rollback erased is harmless if it is for the same candidate. A repeated vote for the
  // node itself is not, because the rollback changed its log.
  const isGivenAgain = ({ term, candidate, isAfterRollback }: Vote): boolean =>
    isAfterRollback &&
    forgotten.some((vote) => vote.term === term && (vote.candidate !== candidate || candidate === node))
  if (votes.some((vote) => isGivenAgain(vote) && vote.term > heardTerm)) return 'vote given again'
  const acknowledges = sent.some(
    ({ message }) => message.type === 'appendEntriesResponse' && message.outcome === 'success',
  )
  const countsForCommit = acknowledges || core.role === 'leader'
  return countsForCommit && core.currentTerm < termBefore ? 'later term forgotten' : null
}

/**
 * Explains how a leader was elected without a committed entry. Returns the `SecondFailure` that made this possible
 * together with a disk rollback, or null if the core should have prevented the election.
 */
export function secondFailureOfElection(nodes: readonly Holder[], missing: Missing): SecondFailure | null {
  const { leader, index, entry } = missing
  if (isElectedByRolledBackDisk(nodes, leader, ({ reported }) => reported.index < index)) return 'nobody was told'
  // A voter that knows the commit index but not its term can't tell the committed entry from a deposed leader's entry
  // at the same index.
  const hasOtherEntry = (leader.terms[index - 1] ?? Number.POSITIVE_INFINITY) < leader.term
  const lacksTerm = ({ reported }: Vote): boolean => reported.index < index || reported.term < entry.inTerm
  return hasOtherEntry && isElectedByRolledBackDisk(nodes, leader, lacksTerm) ? 'only the index was told' : null
}

/**
 * Checks that once a peer has reported losing entries that it had acknowledged, the leader's matchIndex for that peer
 * covers only entries that the peer really has.
 */
export function checkDenied(nodes: readonly Holder[], { state, terms }: Holder): BrokenInvariant | null {
  const { node, core, ghost } = state
  const peer = ghost.denier === null ? undefined : nodes[ghost.denier]?.state
  // Skip the check if the peer is in a later term, because that term's leader may have overwritten the entries that the
  // peer acknowledged.
  if (peer === undefined || peer.core.currentTerm > core.currentTerm) return null
  const { matchIndex = 0 } = core.progress.get(nodeId(peer.node)) ?? {}
  if (matchIndex === 0 || peer.disk.terms[matchIndex - 1] === terms[matchIndex - 1]) return null
  const detail = `${nodeId(node)} counts entry ${matchIndex} for ${nodeId(peer.node)}, which lacks it and has said so`
  return { invariant: 'what was denied counts no more', detail }
}

/**
 * Checks that no node becomes leader twice in the same term. It could otherwise create two different entries with the
 * same index and term.
 */
export function checkLedOnce({ state: { node, ghost } }: Holder): BrokenInvariant | null {
  const again = ghost.led.find(({ term }, at) => ghost.led.findIndex((first) => first.term === term) < at)
  if (again === undefined) return null
  return { invariant: 'election safety', detail: `${nodeId(node)} led term ${again.term} twice` }
}

/**
 * Returns whether the leader's election relied on a node with a rolled-back disk. Only votes accepted by the `counts`
 * filter are considered: they must form a quorum, and one must have been cast after the rollback.
 */
function isElectedByRolledBackDisk(nodes: readonly Holder[], leader: Holder, counts: (vote: Vote) => boolean): boolean {
  const { node, core } = leader.state
  const voters = new Set<string>()
  let hasOldDisk = false
  for (const { state } of nodes) {
    for (const vote of state.ghost.votes) {
      if (vote.term !== leader.term || vote.candidate !== node || !counts(vote)) continue
      voters.add(nodeId(state.node))
      hasOldDisk ||= vote.isAfterRollback
    }
  }
  return hasOldDisk && hasQuorum(core.quorum, voters)
}
