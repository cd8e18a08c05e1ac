// Ghost state that the checker keeps per node in models with disk rollbacks: the earlier states of the node's disk, its
// votes, and what leaders reported to it. All of it is derived from the disk and the packets, never from the core's own
// bookkeeping, so a core with a rule removed is checked in the same way as an intact one. Records are immutable.
import type { CoreState } from '../../core/state.js'
import type { LogIndex, Term } from '../../core/types.js'
import type { NameOf } from './configurations.js'
import { afterCrash, type Disk } from './disk.js'
import { nodeId } from './model.js'
import type { Packet } from './packet.js'
import { termsHeld } from './snapshots.js'

/** What a node has learned from leaders about committed entries since it last started. */
interface ReportedCommit {
  readonly index: LogIndex
  /** The latest term whose leader reported an entry of that term as committed; 0 if none. */
  readonly term: Term
}

/** A vote that the node has sent. Its vote for itself counts as sent with its vote requests. */
export interface Vote {
  readonly term: Term
  /** Position of the candidate. */
  readonly candidate: number
  readonly reported: ReportedCommit
  /** Whether the vote was cast after the disk was rolled back. */
  readonly isAfterRollback: boolean
}

/** A term that a node leads or led. */
export interface Leadership {
  readonly term: Term
  /** Terms of the leader's entries, starting at index 1. */
  readonly terms: readonly Term[]
}

export interface GhostState {
  /**
   * The states that the disk may be rolled back to, oldest first. Empty if a rollback is not allowed or has already
   * happened.
   */
  readonly earlierDisks: readonly Disk[]
  /** The term on the disk just before the rollback; null if there was no rollback. */
  readonly termBefore: Term | null
  /** The latest term in which the node has heard from a leader since its disk was rolled back; 0 if none. */
  readonly heardTerm: Term
  readonly reported: ReportedCommit
  readonly votes: readonly Vote[]
  /**
   * Each term in which the node was leader, with its log at election time. Kept after the node steps down, because a
   * leader of an earlier term may still commit an entry later, using an acknowledgement sent before a disk rollback.
   */
  readonly led: readonly Leadership[]
  /**
   * Index of the peer that told this leader that it has lost entries which it had acknowledged; null if no peer has.
   */
  readonly denier: number | null
}

/** One step of a node, as seen from outside. */
interface Observed {
  readonly before: { readonly core: CoreState; readonly disk: Disk }
  readonly after: { readonly core: CoreState; readonly disk: Disk }
  readonly received: Packet | null
  readonly sent: readonly Packet[]
  /** Whether the model allows this node's disk to be rolled back. */
  readonly mayRollBack: boolean
}

const NO_REPORTED_COMMIT: ReportedCommit = { index: 0, term: 0 }

export const EMPTY_GHOST_STATE: GhostState = {
  earlierDisks: [],
  termBefore: null,
  heardTerm: 0,
  reported: NO_REPORTED_COMMIT,
  votes: [],
  led: [],
  denier: null,
}

/** Returns the ghost state after a step of the core. */
export function ghostAfterStep(
  ghost: GhostState,
  { before, after, received, sent, mayRollBack }: Observed,
): GhostState {
  const heard = received === null ? ghost : withReceived(ghost, received, before.core)
  const isEarlier = mayRollBack && ghost.termBefore === null && isWritten(before.disk, after.disk)
  const { role, currentTerm: term } = after.core
  const isElected = role === 'leader' && before.core.role !== 'leader'
  return {
    ...heard,
    earlierDisks: isEarlier ? [...ghost.earlierDisks, afterCrash(before.disk, false)] : ghost.earlierDisks,
    votes: sent.reduce((votes, packet) => withVote(votes, packet, heard), ghost.votes),
    led: isElected ? [...ghost.led, { term, terms: termsHeld(after.core, after.disk) }] : ghost.led,
    denier: role === 'leader' ? heard.denier : null,
  }
}

/**
 * Returns the checker's bookkeeping for a node after a restart. The node forgets the commit index that leaders sent it,
 * and any peer's report of lost entries.
 */
export function ghostAfterRestart(ghost: GhostState): GhostState {
  return { ...ghost, reported: NO_REPORTED_COMMIT, denier: null }
}

/** Returns the ghost state after `disk` is rolled back to an earlier state. */
export function ghostAfterRollback(ghost: GhostState, disk: Disk): GhostState {
  return { ...ghostAfterRestart(ghost), earlierDisks: [], termBefore: disk.hardState.currentTerm }
}

/** Returns a key that is equal for equal ghost states. */
export function ghostText(ghost: GhostState, name: NameOf, diskText: (disk: Disk) => string): string {
  const { earlierDisks, termBefore, heardTerm, reported, denier } = ghost
  const votes = ghost.votes.map((vote) => {
    return `${vote.term}${name(nodeId(vote.candidate))} ${vote.reported.index}:${vote.reported.term} ${vote.isAfterRollback}`
  })
  const led = ghost.led.map(({ term, terms }) => `${term}:${terms.join(' ')}`)
  const heard = `${heardTerm} ${reported.index}:${reported.term} ${denier === null ? '-' : name(nodeId(denier))}`
  return `${earlierDisks.map(diskText).join(';')}|${termBefore} ${heard}|${votes.join()}|${led.join()}`
}

function withReceived(ghost: GhostState, { from, message }: Packet, { currentTerm }: CoreState): GhostState {
  if (message.term < currentTerm) return ghost
  if (message.type === 'heartbeatResponse' && message.index < 0) return { ...ghost, denier: from }
  if (message.type !== 'heartbeat' && message.type !== 'appendEntries') return ghost
  // A leader fills in `echoMs` only once an entry of its own term is committed, so such a heartbeat tells the receiver
  // the term of a committed entry.
  const namesTerm = message.type === 'heartbeat' && message.echoMs >= 0
  const index = Math.max(ghost.reported.index, message.leaderCommit)
  const reported = { index, term: namesTerm ? message.term : ghost.reported.term }
  return { ...ghost, reported, heardTerm: ghost.termBefore === null ? 0 : message.term }
}

/**
 * Adds the vote in a sent packet, if any, to `votes`. A resent vote is ignored, because its first copy is enough to
 * elect the candidate.
 */
function withVote(votes: readonly Vote[], { from, to, message }: Packet, ghost: GhostState): readonly Vote[] {
  const isGrant = message.type === 'requestVoteResponse' && message.voteGranted
  if (!isGrant && message.type !== 'requestVote') return votes
  const { term } = message
  const candidate = isGrant ? to : from
  const isAfterRollback = ghost.termBefore !== null
  const isCopy = (vote: Vote): boolean =>
    vote.term === term && vote.candidate === candidate && vote.isAfterRollback === isAfterRollback
  return votes.some(isCopy) ? votes : [...votes, { term, candidate, reported: ghost.reported, isAfterRollback }]
}

function isWritten(before: Disk, after: Disk): boolean {
  return before.hardState !== after.hardState || before.terms !== after.terms || before.snapshot !== after.snapshot
}
