// What a leader knows of one peer (figure 2, "volatile state on leaders") and how much it may send it. `probe`: one
// append at a time, until one fits. `replicate`: a window of ranges, sent before the earlier ones are answered.
// `snapshot`: the log no longer holds what the peer needs next (§7), so it is sent a snapshot, and no entries before
// that has arrived.
import { assert } from './assert.js'
import type { LogIndex } from './types.js'

/** Entries that a peer had acknowledged and then lacked: its disk was rolled back. Never changed, only replaced. */
export interface LostEntries {
  /** The loss begins here, or earlier if the old log ends with entries that were replaced since. */
  readonly firstIndex: LogIndex
  readonly lastIndex: LogIndex
  /** The peer has acknowledged all of them again. */
  readonly isRepaired: boolean
}

/** Asked about `askedIndex`, a peer said that its log matches the leader's up to `heldIndex` at most. */
export interface Refusal {
  readonly askedIndex: LogIndex
  readonly heldIndex: LogIndex
}

/** What a leader knows of the log of one peer, and what it has sent without an answer so far. */
export interface Progress {
  state: 'probe' | 'replicate' | 'snapshot'
  nextIndex: LogIndex
  /** Only rises within a replication session (H24). */
  matchIndex: LogIndex
  /** Index of the entry that added the peer. */
  readonly addedAt: LogIndex
  /** Identifies the replication session together with the term. It is `addedAt` until the peer denies what it acknowledged. */
  session: number
  /** Where the leader's log ended when matchIndex last rose: any question about a later index was asked after that. */
  lastIndexAtMatch: LogIndex
  /** The matchIndex that the peer denied, until it turns out whether entries are lost; else 0. */
  deniedIndex: LogIndex
  /** The latest loss that this leader has seen; null for none. */
  lostEntries: LostEntries | null
  /** Last index of each range in flight, rising. */
  readonly inflight: LogIndex[]
  /** When the peer last answered `busy`, ms: the window is one range after that, and doubles with each heartbeat interval. */
  busyAt: number
  /** `snapshot`: number of the transfer in progress; 0 for none. */
  transfer: number
  /** For a transfer in progress: its snapshot ends here or later, so the peer will need the entries after it. */
  transferIndex: LogIndex
  /** `snapshot`: no transfer begins before this time, ms (H57). */
  transferAt: number
  /** The pause that the last failed transfer in a row caused, ms; 0 if none failed. */
  transferPauseMs: number
  /** `probe`: an append was sent and not answered yet. */
  probeSent: boolean
  /** When the wait for an acknowledgement began, ms: after a heartbeat interval something may be lost. */
  waitingSince: number
  /** Since when it has answered heartbeats and acknowledged none of the entries that it lacks, ms; else null. */
  stuckSince: number | null
  /** When entries were last found to be lost on their way to it since then, ms; null if none were. */
  lostAt: number | null
  /** When the peer was last heard from in this term, ms; null if never. */
  contactAt: number | null
  /** Newest time at which we sent something that the peer answered in this term. */
  confirmedAt: number
  /** The peer promised to elect nobody else until then, by this leader's clock. */
  promisedUntil: number
  /** Newest ReadIndex round that the peer answered. */
  confirmedRound: number
  /** Newest `sentMs` that came from the peer, and from which of its boots; -1 and 0 for none. */
  peerSentMs: number
  peerBoot: number
  /** The store id that the peer had when it first acknowledged something; undefined before that, and if it reported none. */
  storeId: string | undefined
  /** The peer waits to learn that this index is committed: a forward or a read of its own depends on it. */
  awaitsCommit: LogIndex
  /** The highest commit index that was sent to the peer and that it can use. */
  toldCommit: LogIndex
  /** The newest version of the state machine that the peer can apply; 0 while it has not said so. */
  stateVersion: number
}

/**
 * When the leader last heard from the peer, ms; `quorumCheckSince` if that is later: the time at which it became leader or recovered from a
 * stall.
 */
export function heardAt(
  state: { readonly quorumCheckSince: number },
  progress: Pick<Progress, 'contactAt'> | undefined,
): number {
  return Math.max(state.quorumCheckSince, progress?.contactAt ?? Number.NEGATIVE_INFINITY)
}

/** A peer of a new leader: nextIndex is just after the leader's last entry (figure 2). */
export function newProgress(lastIndex: LogIndex, addedAt: LogIndex): Progress {
  return {
    state: 'probe',
    nextIndex: lastIndex + 1,
    matchIndex: 0,
    addedAt,
    session: addedAt,
    lastIndexAtMatch: 0,
    deniedIndex: 0,
    lostEntries: null,
    inflight: [],
    busyAt: Number.NEGATIVE_INFINITY,
    transfer: 0,
    transferIndex: 0,
    transferAt: 0,
    transferPauseMs: 0,
    probeSent: false,
    waitingSince: 0,
    stuckSince: null,
    lostAt: null,
    contactAt: null,
    confirmedAt: Number.NEGATIVE_INFINITY,
    promisedUntil: Number.NEGATIVE_INFINITY,
    confirmedRound: 0,
    peerSentMs: -1,
    peerBoot: 0,
    storeId: undefined,
    awaitsCommit: 0,
    toldCommit: 0,
    stateVersion: 0,
  }
}

/** Starts over from `nextIndex`, but not below what is known to match. */
export function becomeProbe(progress: Progress, nextIndex: LogIndex): void {
  progress.state = 'probe'
  progress.nextIndex = Math.max(nextIndex, progress.matchIndex + 1)
  progress.probeSent = false
  progress.inflight.length = 0
}

/** The peer needs a snapshot if its next entry was compacted. `nextIndex` then stays at or below `baseIndex`. */
export function needSnapshot(progress: Progress, baseIndex: LogIndex): void {
  if (progress.nextIndex > baseIndex) return
  progress.state = 'snapshot'
  progress.probeSent = false
  progress.inflight.length = 0
}

/**
 * What is in flight may be lost: starts over from what is known to match. A probe is repeated where it was: from
 * matchIndex, which may still be 0, the whole log would travel once more.
 */
export function restartProbe(progress: Progress): void {
  becomeProbe(progress, progress.state === 'replicate' ? progress.matchIndex + 1 : progress.nextIndex)
}

interface WindowOptions {
  /** Maximum number of ranges in flight. */
  readonly inflightMessages: number
  readonly heartbeatIntervalMs: number
}

/** Whether another range may be sent at `now`. After `busy` the window is small at first: a full one would be refused again. */
export function maySend(progress: Progress, now: number, options: WindowOptions): boolean {
  if (progress.state === 'snapshot') return false
  if (progress.state === 'probe') return !progress.probeSent
  const intervals = Math.floor((now - progress.busyAt) / options.heartbeatIntervalMs)
  return progress.inflight.length < Math.min(2 ** intervals, options.inflightMessages)
}

/** A range up to `last` was sent; `joined` when it became part of the range before. */
export function sentRange(progress: Progress, last: LogIndex, joined: boolean): void {
  assert(last >= progress.nextIndex, 'range up to % begins at %', last, progress.nextIndex)
  if (progress.state === 'probe') {
    progress.probeSent = true
    return
  }
  if (joined) progress.inflight.pop()
  progress.inflight.push(last)
  progress.nextIndex = last + 1
}

/**
 * The peer holds everything up to `index`, durably. Returns whether that is new information. In `probe` an answer that reaches matchIndex
 * proves that the logs match there; an older one proves nothing about what is in flight. In `snapshot` the caller checks whether the log
 * still holds what comes next.
 */
export function acknowledge(progress: Progress, index: LogIndex): boolean {
  if (index < progress.matchIndex) return false
  const moved = index > progress.matchIndex
  progress.matchIndex = index
  if (progress.state !== 'replicate') {
    progress.state = 'replicate'
    progress.probeSent = false
    progress.nextIndex = index + 1
    return moved
  }
  progress.nextIndex = Math.max(progress.nextIndex, index + 1)
  while ((progress.inflight[0] ?? Number.POSITIVE_INFINITY) <= index) progress.inflight.shift()
  return moved
}
