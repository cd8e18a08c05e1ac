// The errors of `propose` for commands that can't be accepted, or whose outcome can't be known.
import type { LogIndex, Term } from '../../core/types.js'
import { RaftError, NotLeaderError } from '../../base/errors.js'
import type { ProposeRefusal } from '../../core/messages.js'
import { CHECK_ADVICE } from '../calls/pending-call.js'

/** Returns the error for a call whose entry was covered by an installed snapshot, so that its result is unknown. */
export function snapshotInstalledError(firstIndex: LogIndex, index: LogIndex): RaftError {
  return new RaftError(
    'RAFT_TIMEOUT',
    `the command waited at index ${firstIndex}, and this node installed a snapshot of index ${index}, which does not include ` +
      `its result: ${CHECK_ADVICE}`,
    { outcome: 'unknown' },
  )
}

/** Returns the error for a call whose `ifTerm` doesn't match the current term. */
export function fencedError(ifTerm: Term, term: Term): RaftError {
  const text = `the command was to be appended only in term ${ifTerm}, and this is term ${term}: another leader may be active`
  return new RaftError('RAFT_LEADERSHIP_LOST', `${text}; it was not appended`, { retryable: false })
}

export function tooLarge(message: string): RaftError {
  return new RaftError('RAFT_TOO_LARGE', `${message}: make it smaller, split it, or raise the limit`)
}

/**
 * Returns the error for a call that was held back during a leadership transfer, and can't be retried in order because
 * the leader may have accepted a later call.
 */
export function overtakenError(): RaftError {
  return new RaftError(
    'RAFT_TRANSFERRING',
    'the leader refused the command while it was handing over, and has taken, or may have taken, a later command of this ' +
      'node since: it was not appended, propose it again',
  )
}

export function tooLargeError(): RaftError {
  const advice = 'give all nodes the same limits.commandBytes, or split it; it was not appended'
  return new RaftError('RAFT_TOO_LARGE', `the command is larger than the leader allows: ${advice}`)
}

export function refusalError(refusal: ProposeRefusal): RaftError {
  switch (refusal) {
    case 'notLeader':
      return new NotLeaderError(
        'RAFT_NOT_LEADER',
        'the node that was asked does not lead any more: the command was not appended, propose it again',
      )
    // In a batch refused as `tooLarge`, the oversized commands were already rejected separately. The remaining ones get
    // this error when they can no longer be appended in order.
    case 'tooLarge':
    case 'reordered':
      return new NotLeaderError(
        'RAFT_NOT_LEADER',
        'a later proposal of this node overtook this one on the way to the leader: it was not appended, propose it again',
      )
    case 'transferring':
      return overtakenError()
    case 'overloaded':
      return new RaftError(
        'RAFT_OVERLOADED',
        'the leader holds limits.uncommittedBytes of commands that are not applied there yet, or its disk is full, and its ' +
          'status().explanation says why if that takes too long: the command was not appended, propose it again when writable() resolves',
      )
  }
}
