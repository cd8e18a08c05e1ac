// The invariants of every state and step: figure 3 of the paper, plus rules for durability and reads. Single-node
// checks are in this file, and cross-node checks in cluster-checks.ts.
import type { CoreState } from '../../core/state.js'
import type { Disk } from './disk.js'
import type { NodeState } from './node-state.js'
import { nodeNumber } from './model.js'
import { messageText, type Packet } from './packet.js'
import { termsHeld } from './snapshots.js'

export type Invariant =
  /** `checkState` or another assertion in the core failed, which stops the node. */
  | 'core assertion'
  /** The core's `checkStep` failed. */
  | 'a step changes what it may'
  | 'election safety'
  | 'log matching'
  | 'leader completeness'
  | 'state machine safety'
  | 'committed is durable on a quorum'
  | 'what was denied counts no more'
  | 'votes are never changed'
  | 'durable before sent'
  | 'what the core takes for durable is durable'
  | 'who is led helps nobody'
  | 'a pre-vote changes nothing'
  | 'a candidate asked a quorum first'
  | 'reads are linearizable'
  | 'all members can apply the next version'
  | 'the version never falls'
  | 'one version at each index'
  | 'every quorum can elect a leader'

export interface BrokenInvariant {
  readonly invariant: Invariant
  /** A description of the violation. */
  readonly detail: string
}

/** Checks that the durable term never decreases and the durable vote of a term never changes, even across crashes. */
export function checkDisk(before: Disk, after: Disk): BrokenInvariant | null {
  const { currentTerm, votedFor } = before.hardState
  const now = after.hardState
  const isKept =
    now.currentTerm > currentTerm ||
    (now.currentTerm === currentTerm && (votedFor === null || votedFor === now.votedFor))
  if (isKept) return null
  const detail = `(${currentTerm}, ${votedFor}) on disk became (${now.currentTerm}, ${now.votedFor})`
  return { invariant: 'votes are never changed', detail }
}

/**
 * Checks that whatever the core considers durable is really on the node's disk: its term and vote, its lease promise,
 * and its log entries.
 */
export function checkDurable({ core, disk }: NodeState): BrokenInvariant | null {
  const invariant = 'what the core takes for durable is durable'
  const { persistedHardState: held, persistedIndex } = core
  const { hardState, terms, leasePromiseMs } = disk
  const isTermKept =
    held.currentTerm < hardState.currentTerm ||
    (held.currentTerm === hardState.currentTerm && (held.votedFor === hardState.votedFor || held.votedFor === null))
  if (!isTermKept) return { invariant, detail: `(${held.currentTerm}, ${held.votedFor}) is not on disk` }
  if (core.persistedLeasePromiseMs > leasePromiseMs) {
    return { invariant, detail: `a promise of ${core.persistedLeasePromiseMs} ms is not on disk` }
  }
  const logTerms = termsHeld(core, disk)
  for (let at = 0; at < persistedIndex; at++) {
    if (terms[at] !== logTerms[at]) {
      return { invariant, detail: `entry ${at + 1} of term ${logTerms[at]} is not on disk` }
    }
  }
  return null
}

/**
 * Checks that a vote, acknowledgement or lease promise is sent only after it is durable, and that no message carries a
 * term that a crash would undo.
 */
export function checkSent(
  { from, to, message }: Packet,
  { hardState, terms, leasePromiseMs }: Disk,
): BrokenInvariant | null {
  const broken = (): BrokenInvariant => ({ invariant: 'durable before sent', detail: messageText(message) })
  const { currentTerm, votedFor } = hardState
  if (message.type === 'preVote') return message.term - 1 <= currentTerm ? null : broken()
  if (message.type === 'preVoteResponse' && message.voteGranted) return null
  if (message.term > currentTerm) return broken()
  // The disk already has a later term, because this message's write was merged with a later one. A message from an old
  // term is harmless.
  if (message.term < currentTerm) return null
  const votedForNumber = votedFor === null ? -1 : nodeNumber(votedFor)
  if (message.type === 'requestVote') return votedForNumber === from ? null : broken()
  if (message.type === 'requestVoteResponse' && message.voteGranted) return votedForNumber === to ? null : broken()
  if (message.type === 'appendEntriesResponse' && message.outcome === 'success') {
    return terms.length >= message.index ? null : broken()
  }
  if (message.type === 'heartbeatResponse') return leasePromiseMs >= message.leaseMs ? null : broken()
  if (message.type === 'installSnapshotResponse' && message.outcome === 'installed') {
    return terms.length >= message.index ? null : broken()
  }
  return null
}

/** Checks how a voter handles a candidate's pre-vote or vote request (thesis §4.2.3 and §9.6). */
export function checkVoteRequest(
  before: CoreState,
  after: CoreState,
  { message }: Packet,
  sent: readonly Packet[],
): BrokenInvariant | null {
  if (message.type !== 'preVote' && message.type !== 'requestVote') return null
  const isChanged =
    after.currentTerm !== before.currentTerm || after.votedFor !== before.votedFor || after.role !== before.role
  if (message.type === 'preVote' && isChanged) {
    return { invariant: 'a pre-vote changes nothing', detail: messageText(message) }
  }
  const isLed = before.role === 'leader' || before.leaderContactAt > 0
  if (message.type === 'requestVote' && message.leadershipTransfer) return null
  const grants = sent.some(({ message: answer }) => 'voteGranted' in answer && answer.voteGranted)
  const isNewTerm = message.term > before.currentTerm
  if (isLed && isNewTerm && (isChanged || grants)) {
    return { invariant: 'who is led helps nobody', detail: messageText(message) }
  }
  return null
}
