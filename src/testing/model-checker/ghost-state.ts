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

/** The commit position that leaders have reported to a node since its last start. */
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
  readonly isOfOldDisk: boolean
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
  /** The latest term whose leader the node has heard from since the rollback; 0 if none. */
  readonly heardTerm: Term
  readonly reported: ReportedCommit
  readonly votes: readonly Vote[]
  /**
   * Each term that the node has led, with its log at election time. Kept after it steps down, because an earlier leader
   * may still commit using an acknowledgement from before a rollback.
   */
  readonly led: readonly Leadership[]
  /** Position of the peer that reported to this leader that it lacks entries it had acknowledged; null if none. */
  readonly denier: number | null
}

/** One step of a node, as seen from outside. */
interface Observed {
  readonly before: { readonly core: CoreState; readonly disk: Disk }
  readonly after: { readonly core: CoreState; readonly disk: Disk }
  readonly received: Packet | null
  readonly sent: readonly Packet[]
  readonly mayGoBack: boolean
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
export function ghostAfterStep(ghost: GhostState, { before, after, received, sent, mayGoBack }: Observed): GhostState {
  const heard = received === null ? ghost : withReceived(ghost, received, before.core)
  const isEarlier = mayGoBack && ghost.termBefore === null && isWritten(before.disk, after.disk)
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

/** Returns the ghost state after a restart, which clears what was reported to the node. */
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
    return `${vote.term}${name(nodeId(vote.candidate))} ${vote.reported.index}:${vote.reported.term} ${vote.isOfOldDisk}`
  })
  const led = ghost.led.map(({ term, terms }) => `${term}:${terms.join(' ')}`)
  const heard = `${heardTerm} ${reported.index}:${reported.term} ${denier === null ? '-' : name(nodeId(denier))}`
  return `${earlierDisks.map(diskText).join(';')}|${termBefore} ${heard}|${votes.join()}|${led.join()}`
}

function withReceived(ghost: GhostState, { from, message }: Packet, { currentTerm }: CoreState): GhostState {
  if (message.term < currentTerm) return ghost
  if (message.type === 'heartbeatResponse' && message.index < 0) return { ...ghost, denier: from }
  if (message.type !== 'heartbeat' && message.type !== 'appendEntries') return ghost
  // A leader echoes a peer's clock only once an entry of its own term is committed.
  const namesTerm = message.type === 'heartbeat' && message.echoMs >= 0
  const index = Math.max(ghost.reported.index, message.leaderCommit)
  const reported = { index, term: namesTerm ? message.term : ghost.reported.term }
  return { ...ghost, reported, heardTerm: ghost.termBefore === null ? 0 : message.term }
}

/** Only the first copy of a vote is recorded, because it alone can elect the candidate. */
function withVote(votes: readonly Vote[], { from, to, message }: Packet, ghost: GhostState): readonly Vote[] {
  const isGrant = message.type === 'requestVoteResponse' && message.voteGranted
  if (!isGrant && message.type !== 'requestVote') return votes
  const { term } = message
  const candidate = isGrant ? to : from
  const isOfOldDisk = ghost.termBefore !== null
  const isCopy = (vote: Vote): boolean =>
    vote.term === term && vote.candidate === candidate && vote.isOfOldDisk === isOfOldDisk
  return votes.some(isCopy) ? votes : [...votes, { term, candidate, reported: ghost.reported, isOfOldDisk }]
}

function isWritten(before: Disk, after: Disk): boolean {
  return before.hardState !== after.hardState || before.terms !== after.terms || before.snapshot !== after.snapshot
}
