// Handles a disk that hangs (H87). A leader with such a disk keeps sending heartbeats, so nobody replaces it, but applies none of the
// commands that it accepts. So it hands over on its own, with TimeoutNow (thesis §3.10), to a voter that proved to be faster. Each time it
// waits twice as long, because otherwise no leader would last when every disk is slow (H125). A follower with such a disk doesn't campaign.
import type { Core } from './core.js'
import type { StorageStalledEvent } from './event.js'
import { heardAt } from './progress.js'
import { type CoreState, type CoreView, NO_STALL } from './state.js'
import { beginTransfer, bestOf } from './transfer.js'
import type { NodeId } from './types.js'

/** The disk counts as healthy once no write has been late for this multiple of the patience. A single write that finishes in time may be luck. */
const SOUND_AFTER = 10

/** The log write in progress is taking too long. */
export function onStorageStalled(core: Core, { tookMs, limitMs }: StorageStalledEvent): void {
  const { state } = core
  const { storageStall } = state
  const patienceMs = storageStall.handedOverTo === null ? limitMs : Math.max(limitMs, storageStall.patienceMs)
  state.storageStall = { ...storageStall, since: state.now - tookMs, patienceMs }
  checkStorageStall(core)
}

/** A log write ended. When none was late for a long time the disk is healthy, and the next stall counts as the first one. */
export function noteWriteEnded(state: CoreState): void {
  const { storageStall } = state
  if (storageStall === NO_STALL) return
  const { since, lateAt, patienceMs } = storageStall
  if (since !== null) state.storageStall = { ...storageStall, since: null, lateAt: state.now }
  else if (state.now - lateAt >= SOUND_AFTER * patienceMs) state.storageStall = NO_STALL
}

/** Runs with each heartbeat round: a voter may have got ahead meanwhile, or the last successor did not win. */
export function checkStorageStall(core: Core): void {
  const { state, rules } = core
  const { since, patienceMs, handedOverAt } = state.storageStall
  if (since === null || state.role !== 'leader' || state.transfer !== null) return
  if (state.now - Math.max(since, handedOverAt) < patienceMs) return
  const successor = successorOf(core)
  if (successor === null) return
  state.storageStall = {
    ...state.storageStall,
    patienceMs: rules.nextStallPatience(patienceMs),
    handedOverAt: state.now,
    handedOverTo: successor,
  }
  beginTransfer(core, 0, successor)
}

/**
 * The voter that could lead in this leader's place while its disk hangs; null for none. This node's vote in the next term would not be
 * durable before the disk answers, so the others must be a quorum without it. Otherwise there would be no leader at all, instead of one
 * that still answers reads.
 */
export function successorOf({ state, options, rules }: SuccessorContext): NodeId | null {
  const heard = [...state.progress].filter(
    ([id, progress]) => id !== options.id && state.now - heardAt(state, progress) < options.electionTimeoutMs,
  )
  if (!rules.hasWon(state.quorum, new Set(heard.map(([id]) => id)))) return null
  const ahead = heard
    .filter(([id, { matchIndex }]) => {
      return state.quorum.incoming.includes(id) && rules.isAheadOfStall(matchIndex, state.persistedIndex)
    })
    .map(([id]) => id)
  // The last successor did not take over, or this node leads again with a stall: prefer another one.
  const others = ahead.filter((id) => id !== state.storageStall.handedOverTo)
  return bestOf({ state, options }, others.length > 0 ? others : ahead)
}

/** What the choice of a successor depends on. */
interface SuccessorContext {
  readonly state: CoreView
  readonly options: Pick<Core['options'], 'id' | 'electionTimeoutMs'>
  readonly rules: Pick<Core['rules'], 'hasWon' | 'isAheadOfStall'>
}
