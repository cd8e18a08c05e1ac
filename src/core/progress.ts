// The leader's replication state and flow control for one peer (figure 2, "volatile state on leaders"). In `probe`, the
// leader sends one append at a time until one matches. In `replicate`, it pipelines a window of ranges. In `snapshot`,
// the entries that the peer needs have been compacted (§7), so the leader sends a snapshot, and no entries until that
// has arrived.
import { assert } from './assert.js'
import type { LogIndex } from './types.js'

/** Entries that a peer acknowledged and later lost because its disk was rolled back. Immutable. */
export interface LostEntries {
  /**
   * First lost index. The loss may start earlier if the peer's old log ends with entries that have since been replaced.
   */
  readonly firstIndex: LogIndex
  readonly lastIndex: LogIndex
  /** Whether the peer has acknowledged all lost entries again. */
  readonly isRepaired: boolean
}

/**
 * A rejected append: the peer was probed at `askedIndex`, and its log matches the leader's up to `heldIndex` at most.
 */
export interface AppendRejection {
  readonly askedIndex: LogIndex
  readonly heldIndex: LogIndex
}

/** The leader's view of one peer's log, and of the unacknowledged messages sent to it. */
export interface Progress {
  state: 'probe' | 'replicate' | 'snapshot'
  nextIndex: LogIndex
  /** Highest index known to be replicated on the peer. Never decreases within a replication session (H24). */
  matchIndex: LogIndex
  /** Index of the entry that added the peer. */
  readonly addedAt: LogIndex
  /**
   * Identifies the replication session, together with the term. Equals `addedAt` until the peer reports an acknowledged
   * entry as missing.
   */
  session: number
  /** The leader's last index when matchIndex last advanced. Any probe of a higher index was sent after that. */
  lastIndexAtMatch: LogIndex
  /** The former matchIndex that the peer reported as missing, until the loss is confirmed or ruled out; otherwise 0. */
  deniedIndex: LogIndex
  /** The peer's latest loss of entries that this leader has seen; null for none. */
  lostEntries: LostEntries | null
  /** Last index of each range in flight, in ascending order. */
  readonly inflight: LogIndex[]
  /**
   * Time of the peer's last `busy` response, in ms. The window then restarts at one range and doubles every heartbeat
   * interval.
   */
  busyAt: number
  /** Number of the snapshot transfer in progress; 0 for none. */
  transfer: number
  /** Lower bound for the last index of the snapshot being sent. The peer will need the entries after it. */
  transferIndex: LogIndex
  /** Earliest time for the next snapshot transfer, in ms (H57). */
  transferAt: number
  /** Current backoff after consecutive failed snapshot transfers, in ms; 0 if none failed. */
  transferPauseMs: number
  /** In the `probe` state, whether an append is awaiting a response. */
  probeSent: boolean
  /**
   * Start of the wait for an acknowledgement, in ms. After a heartbeat interval, the leader suspects a lost message.
   */
  waitingSince: number
  /**
   * Time since which the peer has responded to heartbeats without acknowledging any missing entries, in ms; otherwise
   * null.
   */
  stuckSince: number | null
  /**
   * Latest time since `stuckSince` at which entries sent to the peer were found to be lost, in ms; null if none were.
   */
  lostAt: number | null
  /** Time of the last response from the peer in this term, in ms; null if there was none. */
  contactAt: number | null
  /** Send time of the latest heartbeat that the peer acknowledged in this term. */
  confirmedAt: number
  /** Expiry of the peer's lease promise, by this leader's clock. */
  promisedUntil: number
  /** Latest ReadIndex round that the peer confirmed. */
  confirmedRound: number
  /** Latest `sentMs` received from the peer, and the boot number that it came with; -1 and 0 for none. */
  peerSentMs: number
  peerBoot: number
  /** The peer's store id at its first acknowledgement. Undefined before that, or if it reported none. */
  storeId: string | undefined
  /** Index whose commit the peer is waiting for, because one of its forwarded proposals or reads depends on it. */
  awaitsCommit: LogIndex
  /** Highest commit index sent to the peer, capped at the entries that it can commit. */
  toldCommit: LogIndex
  /** Newest state machine version that the peer can apply; 0 until it has reported one. */
  stateVersion: number
}

/**
 * Returns when the leader last heard from the peer, in ms, but no earlier than `quorumCheckSince` (when it became
 * leader or recovered from a stall).
 */
export function heardAt(
  state: { readonly quorumCheckSince: number },
  progress: Pick<Progress, 'contactAt'> | undefined,
): number {
  return Math.max(state.quorumCheckSince, progress?.contactAt ?? Number.NEGATIVE_INFINITY)
}

/** Creates the initial progress of a peer, with nextIndex just after the leader's last entry (figure 2). */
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

/** Switches to the `probe` state at `nextIndex`, but never at or below matchIndex. */
export function becomeProbe(progress: Progress, nextIndex: LogIndex): void {
  progress.state = 'probe'
  progress.nextIndex = Math.max(nextIndex, progress.matchIndex + 1)
  progress.probeSent = false
  progress.inflight.length = 0
}

/**
 * Switches to the `snapshot` state if the peer's next entry has been compacted. `nextIndex` then stays at or below
 * `baseIndex`.
 */
export function needSnapshot(progress: Progress, baseIndex: LogIndex): void {
  if (progress.nextIndex > baseIndex) return
  progress.state = 'snapshot'
  progress.probeSent = false
  progress.inflight.length = 0
}

/**
 * Restarts probing because messages in flight may be lost. From `replicate`, it restarts after matchIndex. A probe
 * keeps its position, because matchIndex may still be 0 and the whole log would be sent again.
 */
export function restartProbe(progress: Progress): void {
  becomeProbe(progress, progress.state === 'replicate' ? progress.matchIndex + 1 : progress.nextIndex)
}

interface WindowOptions {
  /** Maximum number of ranges in flight. */
  readonly inflightMessages: number
  readonly heartbeatIntervalMs: number
}

/**
 * Returns whether the window allows another range at `now`. After `busy`, the window starts small, because a full one
 * would be rejected again.
 */
export function maySend(progress: Progress, now: number, options: WindowOptions): boolean {
  if (progress.state === 'snapshot') return false
  if (progress.state === 'probe') return !progress.probeSent
  const intervals = Math.floor((now - progress.busyAt) / options.heartbeatIntervalMs)
  return progress.inflight.length < Math.min(2 ** intervals, options.inflightMessages)
}

/** Records that a range up to `last` was sent. `joined` means that it was merged into the previous range. */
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
 * Records that the peer has persisted everything up to `index`, and returns whether matchIndex advanced. In `probe`, a
 * response at or above matchIndex proves that the logs match there, while an older one proves nothing about messages in
 * flight. In `snapshot`, the caller must check whether the log still has the next entry.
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
