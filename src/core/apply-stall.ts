// Handles a state machine that hangs, or takes very long to apply one entry. A leader in that state keeps sending heartbeats and
// committing, so nobody replaces it, but it answers none of the commands that it accepts. So it offers leadership to each voter in turn,
// with TimeoutNow (thesis §3.10). A voter whose own state machine hangs declines: if one entry hangs on every node, the leader stays, and
// doubles its wait before each new offer.
import type { Core } from './core.js'
import type { ApplyStalledEvent } from './event.js'
import { type CoreState, type CoreView, NO_APPLY_STALL } from './state.js'
import { beginTransfer, bestOf } from './transfer.js'

/** The state machine counts as healthy once it has had no stall for this multiple of the limit. A single entry applied in time may be luck. */
const SOUND_AFTER = 10

/** Entries are committed, and nothing has been applied for too long. */
export function onApplyStalled(core: Core, { tookMs, limitMs }: ApplyStalledEvent): void {
  const { state } = core
  const { applyStall } = state
  const patienceMs = Math.max(limitMs, applyStall.patienceMs)
  state.applyStall = { ...applyStall, since: state.now - tookMs, limitMs, patienceMs }
  checkApplyStall(core)
}

/** Something was applied. After a long period without stalls, the next stall counts as the first one. */
export function noteApplied(state: CoreState): void {
  const { applyStall } = state
  if (applyStall === NO_APPLY_STALL) return
  const { since, lateAt, limitMs } = applyStall
  if (since !== null) state.applyStall = { ...applyStall, since: null, lateAt: state.now }
  else if (state.now - lateAt >= SOUND_AFTER * limitMs) state.applyStall = NO_APPLY_STALL
}

/** Runs with each heartbeat round: the voter that was asked last may have declined. */
export function checkApplyStall(core: Core): void {
  const { state, options, rules } = core
  const { applyStall } = state
  // While its disk hangs too, only a voter that proved to be faster will do.
  const isStalled = applyStall.since !== null && state.storageStall.since === null
  if (!isStalled || state.role !== 'leader' || state.transfer !== null) return
  const asked = applyStall.askedIn === state.currentTerm ? applyStall.asked : []
  if (asked.length === 0 && !isTimeToAsk(core)) return
  const others = state.quorum.incoming.filter((id) => id !== options.id && !asked.includes(id))
  const successor = bestOf(core, others)
  if (successor === null) {
    if (asked.length > 0) state.applyStall = { ...applyStall, asked: [] }
    return
  }
  state.applyStall = {
    ...applyStall,
    patienceMs: asked.length > 0 ? applyStall.patienceMs : rules.nextStallPatience(applyStall.patienceMs),
    askedAt: state.now,
    askedIn: state.currentTerm,
    asked: [...asked, successor],
  }
  beginTransfer(core, 0, successor, 'offer')
}

/**
 * A node whose state machine hangs, or did a moment ago, leaves elections to others where it can. An entry that takes too
 * long on every node, again and again, would move the leadership each time.
 */
export function isSlowToApply({ applyStall, now }: Pick<CoreView, 'applyStall' | 'now'>): boolean {
  return applyStall.since !== null || now - applyStall.lateAt < applyStall.limitMs
}

/**
 * Whether this node declines a TimeoutNow, because it would be no better a leader. An offer is made only once. A leader that must step down
 * repeats the message, and the second one is obeyed.
 */
export function declines({ state, options }: Core): boolean {
  if (!isSlowToApply(state)) return false
  const isRepeated = state.now - state.applyStall.declinedAt < options.electionTimeoutMs
  const declinedAt = isRepeated ? Number.NEGATIVE_INFINITY : state.now
  state.applyStall = { ...state.applyStall, declinedAt }
  return !isRepeated
}

/**
 * A new leader first learns who is there. Also, other nodes that hang on the same entry got it later. They must notice their stall before
 * they are asked, or leadership would move for nothing.
 */
function isTimeToAsk({ state, options, rules }: Core): boolean {
  const { since, askedAt, patienceMs } = state.applyStall
  if (since === null || state.now - state.quorumCheckSince < options.electionTimeoutMs) return false
  return rules.isStuck(state.now - Math.max(since + options.electionTimeoutMs, askedAt), patienceMs)
}
