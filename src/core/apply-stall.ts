// Handles a state machine that hangs or is very slow to apply an entry. A leader in that state keeps sending heartbeats
// and committing, so it is never replaced, but it completes none of the commands that it accepts. It therefore offers
// leadership to each voter in turn with TimeoutNow (thesis §3.10). A voter whose own state machine is stalled declines.
// If one entry stalls every node, the leader stays and doubles its backoff before each new round of offers.
import type { Core } from './core.js'
import type { ApplyStalledEvent } from './event.js'
import { type CoreState, type CoreView, NO_APPLY_STALL } from './state.js'
import { beginTransfer, mostUpToDate } from './transfer.js'

/**
 * The state machine counts as healthy after this multiple of the stall limit without a stall. One timely apply could be
 * luck.
 */
const HEALTHY_AFTER_FACTOR = 10

/** Handles `applyStalled`: committed entries are waiting, and none has been applied within the limit. */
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
  const { since, lateAt, limitMs } = applyStall
  if (since !== null) state.applyStall = { ...applyStall, since: null, lateAt: state.now }
  else if (state.now - lateAt >= HEALTHY_AFTER_FACTOR * limitMs) state.applyStall = NO_APPLY_STALL
}

/**
 * Offers leadership to the next voter if the state machine is stalled. Runs every heartbeat round, because the last
 * voter may have declined.
 */
export function checkApplyStall(core: Core): void {
  const { state, options, rules } = core
  const { applyStall } = state
  // If the disk is also stalled, `checkStorageStall` takes precedence: the successor must have a provably faster disk.
  const isStalled = applyStall.since !== null && state.storageStall.since === null
  if (!isStalled || state.role !== 'leader' || state.transfer !== null) return
  const asked = applyStall.askedIn === state.currentTerm ? applyStall.asked : []
  if (asked.length === 0 && !isTimeToOffer(core)) return
  const others = state.quorum.incoming.filter((id) => id !== options.id && !asked.includes(id))
  const successor = mostUpToDate(core, others)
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
 * Returns whether the state machine is stalled or recently was. Such a node leaves elections to other nodes where
 * possible. Otherwise, entries that are repeatedly slow on every node would move leadership each time.
 */
export function isSlowToApply({ applyStall, now }: Pick<CoreView, 'applyStall' | 'now'>): boolean {
  return applyStall.since !== null || now - applyStall.lateAt < applyStall.limitMs
}

/**
 * Returns whether this node declines a TimeoutNow because its own state machine is slow. An offer is sent only once. A
 * leader that must step down repeats the message, and the repeat is obeyed.
 */
export function declinesTransfer({ state, options }: Core): boolean {
  if (!isSlowToApply(state)) return false
  const isRepeated = state.now - state.applyStall.declinedAt < options.electionTimeoutMs
  const declinedAt = isRepeated ? Number.NEGATIVE_INFINITY : state.now
  state.applyStall = { ...state.applyStall, declinedAt }
  return !isRepeated
}

/**
 * Returns whether the stall has lasted long enough to offer leadership. A new leader first needs time to learn which
 * peers are reachable. Peers that stall on the same entry received it later, and must detect their own stall before the
 * offer arrives, or leadership would move needlessly.
 */
function isTimeToOffer({ state, options, rules }: Core): boolean {
  const { since, askedAt, patienceMs } = state.applyStall
  if (since === null || state.now - state.quorumCheckSince < options.electionTimeoutMs) return false
  return rules.isStuck(state.now - Math.max(since + options.electionTimeoutMs, askedAt), patienceMs)
}
