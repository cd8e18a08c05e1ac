// What a member does now, in one word and a shape: by what it says itself, and what its leader says of it. Pure.
import type { Member, NodeId } from '../core/types.js'
import { isUnderRepair } from '../node/diagnosis/old-disks.js'
import type { PeerStatus } from '../node/driver/peer-status.js'
import type { RaftStatus } from '../node/driver/status.js'

/** Whoever lacks entries for so long is behind; less happens to everybody, ms. */
const BEHIND_MS = 2_000

export interface Standing {
  readonly kind:
    | 'leader'
    | 'follower'
    | 'learner'
    | 'behind'
    | 'candidate'
    | 'cutOff'
    | 'down'
    | 'away'
    | 'refused'
    | 'outside'
    | 'unknown'
  /** For people. */
  readonly word: string
  /** Whether the leader hears it, or it leads. */
  readonly isHeard: boolean
}

export interface StandingFacts {
  readonly id: NodeId
  readonly suffrage: Member['suffrage']
  readonly isMember: boolean
  /** Whether nobody misses it. */
  readonly mayStayAway: boolean
  readonly own: RaftStatus | null
  readonly peer: PeerStatus | null
  readonly leaderId: NodeId | null
  /** Whether the page asks the others at all. */
  readonly isAsked: boolean
}

export function standingOf(facts: StandingFacts): Standing {
  const { id, isMember, own, peer, leaderId } = facts
  if (own?.role === 'failed') return standing('down', 'Failed')
  if (own?.role === 'stopped') return absence(facts, 'Stopped')
  if (typeof peer?.refusal === 'string') return standing('refused', 'Refused')
  if (!isMember) return standing('outside', 'No member')
  if (id === leaderId) return standing('leader', 'Leader', true)
  if (peer !== null) return byLeader(facts, peer)
  return byItself(facts)
}

function byLeader(facts: StandingFacts, peer: PeerStatus): Standing {
  const { own, suffrage } = facts
  if (peer.silent === true) return own === null ? absence(facts, 'Down') : standing('cutOff', 'Cut off')
  if (isUnderRepair(peer)) return standing('behind', 'Being repaired', true)
  if (peer.state === 'snapshot') return standing('behind', 'Gets a snapshot', true)
  if ((peer.behindMs ?? 0) >= BEHIND_MS) return standing('behind', 'Behind', true)
  return suffrage === 'learner' ? standing('learner', 'Learner', true) : standing('follower', 'Follower', true)
}

/** No leader says anything of it. */
function byItself({ own, suffrage, isAsked }: StandingFacts): Standing {
  if (own === null) return standing('unknown', isAsked ? 'No answer' : 'Not asked')
  if (own.standstill) return standing('candidate', 'Waits for a leader')
  if (own.role === 'candidate' || own.role === 'preCandidate') return standing('candidate', 'Wants to lead')
  if (own.role === 'leader') return standing('cutOff', 'Leads nobody')
  if (!own.quorumOk) return standing('candidate', 'Waits for a leader')
  return suffrage === 'learner' ? standing('learner', 'Learner', true) : standing('follower', 'Follower', true)
}

function absence({ mayStayAway }: StandingFacts, word: string): Standing {
  return mayStayAway ? standing('away', 'Away') : standing('down', word)
}

function standing(kind: Standing['kind'], word: string, isHeard: boolean = false): Standing {
  return { kind, word, isHeard }
}
