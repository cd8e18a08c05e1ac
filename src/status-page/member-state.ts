// The state of a member as a label and a shape, from its own status and the leader's view of it. Pure.
import type { Member, NodeId } from '../core/types.js'
import { hasStoppedForDivergence } from '../node/diagnosis/divergence-findings.js'
import { isEmpty } from '../node/diagnosis/evidence.js'
import { isUnderRepair } from '../node/diagnosis/rollback-findings.js'
import { startupRestoreOf, transferOf } from '../node/diagnosis/snapshot-findings.js'
import type { PeerStatus } from '../node/reporting/peer-status.js'
import type { RaftStatus } from '../node/reporting/status.js'

/** Lag duration after which a member is shown as behind. Shorter lags are normal. */
const BEHIND_MS = 2_000
const TRANSFER_WORDS = {
  preparing: 'Waiting for a snapshot',
  sending: 'Receiving a snapshot',
  installing: 'Installing a snapshot',
} as const

export interface MemberState {
  readonly kind:
    | 'leader'
    | 'follower'
    | 'learner'
    | 'behind'
    | 'candidate'
    | 'cutOff'
    | 'silent'
    | 'down'
    | 'away'
    | 'refused'
    | 'outside'
    | 'unknown'
  /** The label on the page. */
  readonly word: string
  /** Whether the member is the leader or in contact with it. */
  readonly isHeard: boolean
}

export interface MemberStateFacts {
  readonly id: NodeId
  readonly suffrage: Member['suffrage']
  readonly isMember: boolean
  /** Whether the cluster is unaffected if this member stays offline. */
  readonly mayStayAway: boolean
  /** Whether a finding reports the member as down. */
  readonly isMissed: boolean
  /** Whether the member is silent, and has probably stopped because it was outvoted. */
  readonly isOutvoted: boolean
  /** Whether the connection was refused, for a member that didn't respond. */
  readonly isRefused: boolean
  readonly own: RaftStatus | null
  readonly peer: PeerStatus | null
  readonly leaderId: NodeId | null
  /** Whether the page polls the other members at all. */
  readonly isAsked: boolean
}

/**
 * A member that the leader doesn't hear is `Cut off` if it still reports its status, `Down` if its connection is refused,
 * and otherwise `Silent`. It is `Empty` if it runs without data, and there is no leader to refuse it.
 */
export function memberStateOf(facts: MemberStateFacts): MemberState {
  const { id, isMember, own, peer, leaderId } = facts
  if (hasStoppedForDivergence(own)) return memberState('down', 'Stopped: state differs')
  if (facts.isOutvoted) return memberState('down', 'Outvoted')
  if (own?.role === 'failed') return memberState('down', 'Failed')
  if (startupRestoreOf(own) !== null) return memberState('behind', 'Starting')
  if (own?.role === 'stopped') return facts.mayStayAway ? memberState('away', 'Away') : memberState('down', 'Stopped')
  if (typeof peer?.refusal === 'string') return memberState('refused', 'Refused')
  if (!isMember) return memberState('outside', 'Not a member')
  if (own !== null && isEmpty(own)) return memberState('refused', 'Empty')
  if (own?.comparison === 'contradicted' && own.quorumOk) {
    return memberState('refused', id === leaderId ? 'Leader, refusing calls' : 'Refusing calls', true)
  }
  if (id === leaderId) return memberState('leader', 'Leader', true)
  if (peer !== null) return byLeader(facts, peer)
  return byItself(facts)
}

function byLeader(facts: MemberStateFacts, peer: PeerStatus): MemberState {
  const { own } = facts
  if (peer.silent) return own === null ? absence(facts) : memberState('cutOff', 'Cut off')
  if (isUnderRepair(peer)) return memberState('behind', 'Being repaired', true)
  if (peer.state === 'snapshot') {
    return memberState('behind', TRANSFER_WORDS[transferOf(peer)?.activity ?? 'sending'], true)
  }
  if (peer.behindMs >= BEHIND_MS) return memberState('behind', 'Behind', true)
  return following(facts)
}

/** Derives the state from the member's own status, when the leader's view isn't available. */
function byItself(facts: MemberStateFacts): MemberState {
  const { own, isAsked, isMissed } = facts
  if (own === null) return isMissed ? absence(facts) : memberState('unknown', isAsked ? 'No answer' : 'Not asked')
  if (own.standstill) return memberState('candidate', 'Waiting for a leader')
  if (own.role === 'candidate' || own.role === 'preCandidate') return memberState('candidate', 'Candidate')
  if (own.role === 'leader') return memberState('cutOff', 'Leader without a majority')
  if (!own.quorumOk) return memberState('candidate', 'Waiting for a leader')
  return following(facts)
}

function following({ own, suffrage }: MemberStateFacts): MemberState {
  if (own?.comparison === 'pending') return memberState('behind', 'Not compared yet', true)
  return suffrage === 'learner' ? memberState('learner', 'Learner', true) : memberState('follower', 'Follower', true)
}

/**
 * Classifies an unresponsive member. Silence alone doesn't prove that the process has exited: it may be frozen or
 * partitioned.
 */
function absence({ mayStayAway, isRefused }: MemberStateFacts): MemberState {
  if (mayStayAway) return memberState('away', 'Away')
  return isRefused ? memberState('down', 'Down') : memberState('silent', 'Silent')
}

function memberState(kind: MemberState['kind'], word: string, isHeard: boolean = false): MemberState {
  return { kind, word, isHeard }
}
