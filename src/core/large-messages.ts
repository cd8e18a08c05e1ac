// Handles a network that delivers small packets but drops large ones, as with a wrong MTU (H132). Heartbeats would keep a leader in power even
// though its entries never arrive, so it hands over on its own, with TimeoutNow (thesis §3.10). Time alone proves nothing: a slow link or disk
// looks the same, and under another leader it would have to start over. So a peer counts only once entries were really lost on their way to it.
import type { Core } from './core.js'
import type { ProposeRequest, ProposeResponse, UnansweredForward } from './messages.js'
import { heardAt, type Progress } from './progress.js'
import { appendToOwnLog, broadcastAppends } from './replication.js'
import { MAX_STALL_PATIENCE_MS } from './rules.js'
import { send } from './send.js'
import type { CoreView } from './state.js'
import { noteArrival } from './stuck-peer.js'
import { beginTransfer, bestOf } from './transfer.js'
import type { NodeId } from './types.js'

/** A loss counts when the peer has acknowledged nothing for that many election timeouts. */
const STUCK_TIMEOUTS = 2

/** If all links lose large messages, no leader is better. So each hand-over multiplies a node's patience by this factor. */
const PATIENCE_GROWTH = 4

/** Patience is reset after this long without a hand-over, ms. */
const FORGET_AFTER_MS = 10 * MAX_STALL_PATIENCE_MS

/** A smaller forward fits into one packet on any network. */
const LARGE_FORWARD_BYTES = 256

/** A test is larger than any packet, jumbo frames included, and doesn't hold up a slow link for long. */
const MAX_TEST_BYTES = 16 * 1024

/** Minimum time between two tests, ms. */
const TEST_EVERY_MS = 5_000

type PeerView = Pick<Progress, 'contactAt' | 'stuckSince' | 'lostAt'>

interface Context {
  readonly state: CoreView
  readonly options: Pick<Core['options'], 'id' | 'electionTimeoutMs'>
  readonly rules: Pick<Core['rules'], 'hasWon'>
}

/** Leader only, with each heartbeat round: records which peers are stuck, and hands over if too many are stuck to commit. */
export function checkLargeMessages(core: Core): void {
  const { state, options, rules } = core
  for (const progress of state.progress.values()) {
    const isWaitedFor = progress.matchIndex < state.log.lastIndex && progress.state !== 'snapshot'
    if (isWaitedFor && isHeard(core, progress)) progress.stuckSince ??= state.now
    else noteArrival(progress)
  }
  const sinceMs = state.now - (state.escape?.at ?? Number.NEGATIVE_INFINITY)
  const grownMs = sinceMs < FORGET_AFTER_MS ? (state.escape?.patienceMs ?? 0) : 0
  const patienceMs = Math.max(STUCK_TIMEOUTS * options.electionTimeoutMs, grownMs)
  const peers = peersWhere(state, (progress) => rules.isCutOffFromEntries(lostAfterMs(state, progress), patienceMs))
  if (peers.length === 0 || state.transfer !== null || sinceMs < patienceMs) return
  const to = commitsWithout(core, peers) ? null : successorOf(core)
  if (to === null) return
  const nextMs = Math.max(patienceMs, Math.min(PATIENCE_GROWTH * patienceMs, MAX_STALL_PATIENCE_MS))
  state.escape = { at: state.now, to, peers, patienceMs: nextMs }
  beginTransfer(core, 0, to, 'escape')
}

/** The peers that answer this leader's heartbeats while its entries get lost on their way to them. */
export function peersWithoutEntries(state: CoreView, electionTimeoutMs: number): readonly NodeId[] {
  return peersWhere(state, (progress) => lostAfterMs(state, progress) >= STUCK_TIMEOUTS * electionTimeoutMs)
}

/** Whether this leader and the other peers that it hears are a quorum. */
export function commitsWithout(context: Context, peers: readonly NodeId[]): boolean {
  const { state, options, rules } = context
  const reached = peersWhere(state, (progress) => isHeard(context, progress)).filter((id) => !peers.includes(id))
  return rules.hasWon(state.quorum, new Set([options.id, ...reached]))
}

/** A forward is being sent. If it is lost, the leader has nothing to replicate and can't notice. So one large forward at a time is watched. */
export function watchForward({ state }: Core, { term, number, commands }: ProposeRequest): void {
  if (state.watchedForward?.term === term) return
  let sizeBytes = 0
  for (const { length } of commands) sizeBytes += length
  if (sizeBytes >= LARGE_FORWARD_BYTES) state.watchedForward = { term, number, sizeBytes, sentAt: state.now }
}

/** A forward of this boot was answered. */
export function noteForwardAnswered({ state }: Core, { number }: ProposeResponse): void {
  if (state.watchedForward?.number === number) state.watchedForward = null
}

/** A heartbeat of the leader has arrived. Notifies the leader if the watched forward has been unanswered for an election timeout. */
export function reportUnansweredForward(core: Core, leader: NodeId): void {
  const { state, options, rules } = core
  const watched = state.watchedForward
  if (watched === null || !rules.isForwardOverdue(state.now - watched.sentAt, options.electionTimeoutMs)) return
  state.watchedForward = null
  const { term, sizeBytes } = watched
  if (term === state.currentTerm) send(core, leader, { type: 'unansweredForward', term, sizeBytes })
}

/**
 * The fault may be the follower's, this leader's, or none. The leader finds out with a no-op of that size: it is committed if large messages
 * reach a majority, and stuck like any large entry if they don't.
 */
export function handleUnansweredForward(core: Core, from: NodeId, { term, sizeBytes }: UnansweredForward): void {
  const { state, options } = core
  const progress = state.progress.get(from)
  if (progress === undefined || term !== state.currentTerm || state.transfer !== null || state.founding !== null) return
  // If nobody could take over, a test would only hold up the small entries that still pass.
  if (progress.lostAt !== null || state.now - state.testedAt < TEST_EVERY_MS || successorOf(core) === null) return
  state.testedAt = state.now
  const { entryBytes = MAX_TEST_BYTES } = options
  appendToOwnLog(core, 'noop', [new Uint8Array(Math.min(sizeBytes, entryBytes, MAX_TEST_BYTES))])
  broadcastAppends(core)
}

/**
 * The voter that could lead instead; null for none. It lacks the entries that are stuck, so this node won't vote for it: the others must be a
 * quorum by themselves, and only one with the longest log among them can win.
 */
function successorOf(context: Context): NodeId | null {
  const { state, rules } = context
  const heard = peersWhere(state, (progress) => isHeard(context, progress))
  if (!rules.hasWon(state.quorum, new Set(heard))) return null
  const voters = heard.filter((id) => state.quorum.incoming.includes(id))
  const matchOf = (id: NodeId): number => state.progress.get(id)?.matchIndex ?? 0
  const longest = Math.max(...voters.map(matchOf))
  const equals = voters.filter((id) => matchOf(id) === longest)
  // The last successor may have the same fault.
  const others = equals.filter((id) => id !== state.escape?.to)
  return bestOf(context, others.length > 0 ? others : equals)
}

/** How long the peer had been stuck at the latest loss, ms. 0 until it is heard from again: a connection also ends when its process does. */
function lostAfterMs(state: CoreView, { stuckSince, lostAt, contactAt }: PeerView): number {
  if (stuckSince === null || lostAt === null || (contactAt ?? 0) < lostAt) return 0
  return lostAt - Math.max(stuckSince, state.quorumCheckSince)
}

function isHeard({ state, options }: Context, progress: PeerView): boolean {
  return progress.contactAt !== null && state.now - heardAt(state, progress) < options.electionTimeoutMs
}

function peersWhere({ progress }: CoreView, holds: (progress: PeerView) => boolean): NodeId[] {
  return [...progress].flatMap(([id, held]) => (holds(held) ? id : []))
}
