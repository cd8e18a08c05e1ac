// Handles a network that delivers small packets but drops large ones, as with a wrong MTU (H132). Heartbeats would keep
// a leader in power although its entries never arrive, so it transfers leadership automatically with TimeoutNow (thesis
// §3.10). A delay alone proves nothing: a slow link or disk looks the same, and a new leader would have to start over.
// A peer therefore counts as cut off only once entries sent to it were actually lost.
import type { Core } from './core.js'
import { type BackoffPolicy, nextBackoffMs } from './handover-backoff.js'
import type { ProposeRequest, ProposeResponse, UnansweredForward } from './messages.js'
import { isResponsive, type Progress } from './progress.js'
import { isVoter } from './quorum.js'
import { appendToOwnLog } from './replication.js'
import { broadcastAppends } from './send-entries.js'
import { MAX_STALL_PATIENCE_MS } from './rules.js'
import { send } from './send.js'
import type { CoreView } from './state.js'
import { clearStuck } from './stuck-peer.js'
import { bestSuccessor, responsivePeers } from './successor.js'
import { beginTransfer } from './transfer.js'
import type { NodeId } from './types.js'

/**
 * Number of election timeouts that a peer must go without acknowledging entries before a lost message shows that
 * entries can't reach it.
 */
const STUCK_TIMEOUTS = 2

/**
 * The backoff between leadership transfers caused by lost entries. If all links drop large messages, no other leader
 * would do better, so transfers must quickly become rare.
 */
const BACKOFF: BackoffPolicy = { factor: 4, maxMs: MAX_STALL_PATIENCE_MS }

/** Time without a leadership transfer after which the backoff is reset, in ms. */
const BACKOFF_RESET_MS = 10 * MAX_STALL_PATIENCE_MS

/**
 * Minimum size of a forwarded proposal whose loss a follower reports to the leader, in bytes. Anything smaller fits
 * into one packet on any network.
 */
const LARGE_FORWARD_BYTES = 256

/**
 * Maximum size of the no-op entry that tests whether large messages arrive. It is larger than any packet, jumbo frames
 * included, but small enough not to block a slow link for long.
 */
const MAX_TEST_BYTES = 16 * 1024

/** Minimum time between two no-op entries that test whether large messages arrive, in ms. */
const TEST_EVERY_MS = 5_000

type PeerView = Pick<Progress, 'contactAt' | 'stuckSince' | 'lostAt'>

interface Context {
  readonly state: CoreView
  readonly options: Pick<Core['options'], 'id' | 'electionTimeoutMs'>
  readonly rules: Pick<Core['rules'], 'hasWon'>
}

/**
 * Leader only, every heartbeat round: records which peers respond to heartbeats but acknowledge no entries, and
 * transfers leadership if those peers prevent commits.
 */
export function checkLargeMessages(core: Core): void {
  const { state, options, rules } = core
  for (const [peer, progress] of state.progress) {
    const isSentEntries = state.commitIndex >= state.termFirstIndex || isVoter(state.quorum, peer)
    const isWaitedFor = isSentEntries && progress.matchIndex < state.log.lastIndex && progress.state !== 'snapshot'
    if (isWaitedFor && isResponsive(core, progress)) progress.stuckSince ??= state.now
    else clearStuck(progress)
  }
  const sinceMs = state.now - (state.lostEntriesTransfer?.at ?? Number.NEGATIVE_INFINITY)
  const grownMs = sinceMs < BACKOFF_RESET_MS ? (state.lostEntriesTransfer?.patienceMs ?? 0) : 0
  const patienceMs = Math.max(STUCK_TIMEOUTS * options.electionTimeoutMs, grownMs)
  const peers = peersWhere(state, (progress) => rules.isCutOffFromEntries(lostAfterMs(state, progress), patienceMs))
  if (peers.length === 0 || state.transfer !== null || sinceMs < patienceMs) return
  const to = commitsWithout(core, peers) ? null : successorOf(core)
  if (to === null) return
  const nextMs = nextBackoffMs(patienceMs, BACKOFF)
  state.lostEntriesTransfer = { at: state.now, to, peers, patienceMs: nextMs }
  beginTransfer(core, 0, to, 'immediate')
}

/** Returns the peers that respond to this leader's heartbeats but don't receive its entries. */
export function peersWithoutEntries(state: CoreView, electionTimeoutMs: number): readonly NodeId[] {
  return peersWhere(state, (progress) => lostAfterMs(state, progress) >= STUCK_TIMEOUTS * electionTimeoutMs)
}

/** Returns whether this leader and its responsive peers, excluding `peers`, form a quorum. */
export function commitsWithout(context: Context, peers: readonly NodeId[]): boolean {
  const { state, options, rules } = context
  const reached = responsivePeers(context).filter((id) => !peers.includes(id))
  return rules.hasWon(state.quorum, new Set([options.id, ...reached]))
}

/**
 * Tracks one large forwarded proposal at a time, so that this follower can report it if no response arrives. The leader
 * can't detect the loss itself, because it never sees the proposal.
 */
export function watchForward({ state }: Core, { term, number, commands }: ProposeRequest): void {
  if (state.watchedForward?.term === term) return
  let sizeBytes = 0
  for (const { length } of commands) sizeBytes += length
  if (sizeBytes >= LARGE_FORWARD_BYTES) state.watchedForward = { term, number, sizeBytes, sentAt: state.now }
}

/** Stops watching a forwarded proposal once its response arrives. */
export function recordForwardResponse({ state }: Core, { number }: ProposeResponse): void {
  if (state.watchedForward?.number === number) state.watchedForward = null
}

/**
 * Called on each heartbeat from the leader. Notifies the leader if a large proposal that this node forwarded has had no
 * response for an election timeout.
 */
export function reportUnansweredForward(core: Core, leader: NodeId): void {
  const { state, options, rules } = core
  const watched = state.watchedForward
  if (watched === null || !rules.isForwardOverdue(state.now - watched.sentAt, options.electionTimeoutMs)) return
  state.watchedForward = null
  const { term, sizeBytes } = watched
  if (term === state.currentTerm) send(core, leader, { type: 'unansweredForward', term, sizeBytes })
}

/**
 * Handles a follower's report that a large proposal it forwarded got no response. The network fault may be at the
 * follower, at the leader, or at neither. To find out, the leader appends a no-op of the same size. It commits if large
 * messages reach a majority, and otherwise stalls like any other large entry.
 */
export function handleUnansweredForward(core: Core, from: NodeId, { term, sizeBytes }: UnansweredForward): void {
  const { state, options } = core
  const progress = state.progress.get(from)
  if (progress === undefined || term !== state.currentTerm || state.transfer !== null || state.founding !== null) return
  // Skip the large test no-op if no other node could take over as leader, because it would only block the small entries
  // that still get through.
  if (progress.lostAt !== null || state.now - state.largeNoopAt < TEST_EVERY_MS || successorOf(core) === null) return
  state.largeNoopAt = state.now
  const { entryBytes = MAX_TEST_BYTES } = options
  appendToOwnLog(core, 'noop', [new Uint8Array(Math.min(sizeBytes, entryBytes, MAX_TEST_BYTES))])
  broadcastAppends(core)
}

/**
 * Returns a voter that could take over as leader, or null. That voter lacks the entries that this leader failed to
 * deliver, so this node won't vote for it. The other voters must therefore form a quorum on their own, and only one
 * with the longest log among them can win.
 */
function successorOf(core: Core): NodeId | null {
  const { state, rules } = core
  const heard = responsivePeers(core)
  if (!rules.hasWon(state.quorum, new Set(heard))) return null
  const voters = heard.filter((id) => state.quorum.incoming.includes(id))
  const matchOf = (id: NodeId): number => state.progress.get(id)?.matchIndex ?? 0
  const longest = Math.max(...voters.map(matchOf))
  const equals = voters.filter((id) => matchOf(id) === longest)
  // The target of the previous leadership transfer may also be unable to send large messages.
  return bestSuccessor(core, { candidates: equals, tried: [state.lostEntriesTransfer?.to] })
}

/**
 * Returns how long the peer had gone without acknowledging entries when entries sent to it were last lost, in ms.
 * Returns 0 until the peer responds again after that loss, because the loss may have been caused by a crash of the
 * peer.
 */
function lostAfterMs(state: CoreView, { stuckSince, lostAt, contactAt }: PeerView): number {
  if (stuckSince === null || lostAt === null || (contactAt ?? 0) < lostAt) return 0
  return lostAt - Math.max(stuckSince, state.quorumCheckSince)
}

function peersWhere({ progress }: CoreView, holds: (progress: PeerView) => boolean): NodeId[] {
  return [...progress].flatMap(([id, held]) => (holds(held) ? id : []))
}
