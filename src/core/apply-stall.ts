// Handles a state machine that hangs or is very slow to apply an entry. A leader in that state keeps sending heartbeats
// and committing, so it is never replaced, but it completes none of the commands that it accepts. It therefore offers
// leadership to each voter in turn with TimeoutNow (thesis §3.10). A voter whose own state machine is stalled declines.
// If one entry stalls every node, the leader stays and doubles its backoff before each new round of offers.
// A node with a long backlog (apply-backlog.ts) offers and declines in the same way.
import { backlogAfterOffer, isBacklogOver, isBehind } from './apply-backlog.js'
import type { Core } from './core.js'
import type { ApplyStalledEvent } from './event.js'
import { type ApplyStall, NO_APPLY_STALL } from './stall-state.js'
import type { CoreState, CoreView } from './state.js'
import { nextToOffer } from './successor.js'
import { beginTransfer } from './transfer.js'

/**
 * The state machine counts as healthy again once it has run without a stall for this multiple of `limitMs`, the time
 * after which a slow apply counts as a stall. A single timely apply could be luck.
 */
const HEALTHY_AFTER_FACTOR = 10

/**
 * Handles the `applyStalled` event: committed entries are waiting, and the state machine has applied none for
 * `limitMs`.
 */
export function onApplyStalled(core: Core, { tookMs, limitMs }: ApplyStalledEvent): void {
  const { state } = core
  const { applyStall } = state
  const patienceMs = Math.max(limitMs, applyStall.patienceMs)
  state.applyStall = { ...applyStall, since: state.now - tookMs, limitMs, patienceMs }
  checkApplyStall(core)
}

/** Records that an entry was applied. Resets the stall history and its backoff after a long period without stalls. */
export function recordApplied(state: CoreState): void {
  const { applyStall } = state
  if (applyStall === NO_APPLY_STALL) return
  const { since, lateAt, limitMs, backlog } = applyStall
  if (since !== null) {
    state.applyStall = { ...applyStall, since: null, lateAt: state.now }
    return
  }
  if (state.now - lateAt < HEALTHY_AFTER_FACTOR * limitMs) return
  if (backlog === undefined || isBacklogOver(backlog, state.now)) state.applyStall = NO_APPLY_STALL
  else if (applyStall.patienceMs > 0) state.applyStall = { ...applyStall, patienceMs: 0 }
}

/**
 * Offers leadership to the next voter if the state machine is stalled or far behind. Runs every heartbeat round,
 * because the last voter may have declined.
 */
export function checkApplyStall(core: Core): void {
  const { state } = core
  const { applyStall } = state
  const isUnfit = applyStall.since !== null || (applyStall.backlog?.farBehindSince ?? null) !== null
  // If the disk is also stalled, leave the leadership transfer to `checkStorageStall`, which picks a successor whose
  // disk has proved to be faster.
  if (!isUnfit || state.storageStall.since !== null || state.role !== 'leader' || state.transfer !== null) return
  const asked = applyStall.askedIn === state.currentTerm ? applyStall.asked : []
  const round = asked.length > 0 ? applyStall : nextRound(core)
  if (round === null) return
  // A leader that is only behind still completes commands, unlike one with a full disk.
  const successor = nextToOffer(core, { worstDisk: applyStall.since === null ? 'reserve' : 'full', tried: asked })
  if (successor === null) {
    if (asked.length > 0) state.applyStall = { ...applyStall, asked: [] }
    return
  }
  state.applyStall = { ...round, askedAt: state.now, askedIn: state.currentTerm, asked: [...asked, successor] }
  beginTransfer(core, 0, successor, 'offer')
}

/**
 * Returns whether this node's state machine is stalled or recently was. If so, the node lets other nodes win elections
 * where possible. Without this, leadership would move every time an entry is slow to apply on all nodes.
 */
export function isSlowToApply({ applyStall, now }: Pick<CoreView, 'applyStall' | 'now'>): boolean {
  return applyStall.since !== null || now - applyStall.lateAt < applyStall.limitMs
}

/**
 * Returns whether this node declines a TimeoutNow because its own state machine is slow or behind. It declines the
 * first TimeoutNow, but obeys a repeated one. A leader that merely offers leadership sends TimeoutNow once. It repeats
 * the message only if it must step down or the application has requested the transfer.
 */
export function declinesTransfer({ state, options }: Core): boolean {
  if (!isSlowToApply(state) && !isBehind(state)) return false
  const isRepeated = state.now - state.applyStall.declinedAt < options.electionTimeoutMs
  const declinedAt = isRepeated ? Number.NEGATIVE_INFINITY : state.now
  state.applyStall = { ...state.applyStall, declinedAt }
  return !isRepeated
}

/**
 * Returns the stall state with its next backoff if a new round of leadership offers is due; otherwise null. A new
 * leader first waits to learn which peers are reachable. The leader also allows time for peers that stall on the same
 * entry to detect their own stall, so that they decline the offer and leadership doesn't move needlessly.
 */
function nextRound(core: Core): ApplyStall | null {
  const { state, options, rules } = core
  const { applyStall } = state
  const { since, askedAt, patienceMs } = applyStall
  if (state.now - state.quorumCheckSince < options.electionTimeoutMs) return null
  if (since === null) {
    const backlog = backlogAfterOffer(core)
    return backlog === null ? null : { ...applyStall, backlog }
  }
  if (!rules.isStuck(state.now - Math.max(since + options.electionTimeoutMs, askedAt), patienceMs)) return null
  return { ...applyStall, patienceMs: rules.nextStallPatience(patienceMs) }
}
