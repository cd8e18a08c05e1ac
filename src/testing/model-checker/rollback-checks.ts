// The invariants for a cluster with one rolled-back disk (H131), and the runs that are pruned because they add a second
// failure. Both are based on the checker's own ghost state (ghost-state.ts).
import { hasQuorum } from '../../core/quorum.js'
import type { LogIndex } from '../../core/types.js'
import type { CommittedEntry } from './history.js'
import type { BrokenInvariant } from './invariants.js'
import { nodeId } from './model.js'
import type { NodeState } from './node-state.js'
import type { Packet } from './packet.js'
import type { Leadership, Vote } from './ghost-state.js'

/** Failures that the core's rules can't compensate for after a rollback. The README describes each. */
export type SecondFailure = 'nobody was told' | 'only the index was told' | 'vote given again' | 'later term forgotten'

/** A node with a term and a log: its current ones, or those with which it was elected. */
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
 * Returns the second failure that a step of the rolled-back node constitutes, or null.
 * @param after - the node after the step
 */
export function secondFailureOfStep(after: NodeState, sent: readonly Packet[]): SecondFailure | null {
  const { node, core, ghost } = after
  const { termBefore, votes, heardTerm } = ghost
  if (termBefore === null) return null
  const forgotten = votes.filter(({ isOfOldDisk }) => !isOfOldDisk)
  // Voting for the same candidate again is harmless, unless the candidate is the node itself, whose log has changed.
  const isGivenAgain = ({ term, candidate, isOfOldDisk }: Vote): boolean =>
    isOfOldDisk && forgotten.some((vote) => vote.term === term && (vote.candidate !== candidate || candidate === node))
  if (votes.some((vote) => isGivenAgain(vote) && vote.term > heardTerm)) return 'vote given again'
  const acknowledges = sent.some(
    ({ message }) => message.type === 'appendEntriesResponse' && message.outcome === 'success',
  )
  const countsForCommit = acknowledges || core.role === 'leader'
  return countsForCommit && core.currentTerm < termBefore ? 'later term forgotten' : null
}

/**
 * Returns the second failure that let a leader be elected without a committed entry, or null if the rules should have
 * prevented it.
 */
export function secondFailureOfElection(nodes: readonly Holder[], missing: Missing): SecondFailure | null {
  const { leader, index, entry } = missing
  if (isElectedByRolledBackDisk(nodes, leader, ({ reported }) => reported.index < index)) return 'nobody was told'
  // To a voter that knows only the index, a deposed leader's entry at that index looks like the committed one.
  const hasOtherEntry = (leader.terms[index - 1] ?? Number.POSITIVE_INFINITY) < leader.term
  const lacksTerm = ({ reported }: Vote): boolean => reported.index < index || reported.term < entry.inTerm
  return hasOtherEntry && isElectedByRolledBackDisk(nodes, leader, lacksTerm) ? 'only the index was told' : null
}

/**
 * Checks that, once a peer has denied an earlier acknowledgement, its leader counts only entries that the peer holds.
 */
export function checkDenied(nodes: readonly Holder[], { state, terms }: Holder): BrokenInvariant | null {
  const { node, core, ghost } = state
  const peer = ghost.denier === null ? undefined : nodes[ghost.denier]?.state
  // The leader of a later term may replace what the peer has acknowledged.
  if (peer === undefined || peer.core.currentTerm > core.currentTerm) return null
  const { matchIndex = 0 } = core.progress.get(nodeId(peer.node)) ?? {}
  if (matchIndex === 0 || peer.disk.terms[matchIndex - 1] === terms[matchIndex - 1]) return null
  const detail = `${nodeId(node)} counts entry ${matchIndex} for ${nodeId(peer.node)}, which lacks it and has said so`
  return { invariant: 'what was denied counts no more', detail }
}

/**
 * Checks that no node leads a term twice. Entries from the second time would be mistaken for those with the same index
 * and term.
 */
export function checkLedOnce({ state: { node, ghost } }: Holder): BrokenInvariant | null {
  const again = ghost.led.find(({ term }, at) => ghost.led.findIndex((first) => first.term === term) < at)
  if (again === undefined) return null
  return { invariant: 'election safety', detail: `${nodeId(node)} led term ${again.term} twice` }
}

/**
 * Returns whether the leader's votes that satisfy `counts` form a quorum that includes a vote from the rolled-back
 * disk.
 */
function isElectedByRolledBackDisk(nodes: readonly Holder[], leader: Holder, counts: (vote: Vote) => boolean): boolean {
  const { node, core } = leader.state
  const voters = new Set<string>()
  let hasOldDisk = false
  for (const { state } of nodes) {
    for (const vote of state.ghost.votes) {
      if (vote.term !== leader.term || vote.candidate !== node || !counts(vote)) continue
      voters.add(nodeId(state.node))
      hasOldDisk ||= vote.isOfOldDisk
    }
  }
  return hasOldDisk && hasQuorum(core.quorum, voters)
}
