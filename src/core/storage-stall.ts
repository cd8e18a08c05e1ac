// Handles a stalled disk (H87). A leader with a stalled disk keeps sending heartbeats, so it is never replaced, but it
// applies none of the commands that it accepts. It therefore transfers leadership automatically with TimeoutNow (thesis
// §3.10), to a voter that has proved to be faster. It first waits for `patienceMs`, which doubles with each transfer, or
// no leader would last when every disk is slow (H125). A follower with a stalled disk doesn't campaign.
import type { Core } from './core.js'
import type { StorageStalledEvent } from './event.js'
import { NO_STALL } from './stall-state.js'
import type { CoreState } from './state.js'
import { bestSuccessor, responsivePeers, type SuccessorContext } from './successor.js'
import { beginTransfer } from './transfer.js'
import type { NodeId } from './types.js'

/**
 * The disk counts as healthy again once no write has stalled for this multiple of `patienceMs`. A single timely
 * write could be luck.
 */
const HEALTHY_AFTER_FACTOR = 10

/** Handles `storageStalled`: the log write in progress is taking too long. */
export function onStorageStalled(core: Core, { tookMs, limitMs }: StorageStalledEvent): void {
  const { state } = core
  const { storageStall } = state
  const patienceMs = storageStall.handedOverTo === null ? limitMs : Math.max(limitMs, storageStall.patienceMs)
  state.storageStall = { ...storageStall, since: state.now - tookMs, patienceMs }
  checkStorageStall(core)
}

/** Records a completed log write. Resets the stall history and `patienceMs` after a long period without stalls. */
export function recordWriteCompleted(state: CoreState): void {
  const { storageStall } = state
  if (storageStall === NO_STALL) return
  const { since, lateAt, patienceMs } = storageStall
  if (since !== null) state.storageStall = { ...storageStall, since: null, lateAt: state.now }
  else if (state.now - lateAt >= HEALTHY_AFTER_FACTOR * patienceMs) state.storageStall = NO_STALL
}

/**
 * Transfers leadership if a log write has been stalled long enough. Runs every heartbeat round, because a voter may
 * since have persisted more than this leader, or the last transfer's target may have lost its election.
 */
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
 * Returns a voter that could replace this leader while its disk is stalled, or null. This node can't persist a vote
 * until the disk recovers, so the other voters must form a quorum on their own. Otherwise the cluster would have no
 * leader at all, instead of one that still serves reads.
 */
export function successorOf(context: SuccessorContext & { readonly rules: StallRules }): NodeId | null {
  const { state, rules } = context
  const heard = responsivePeers(context)
  if (!rules.hasWon(state.quorum, new Set(heard))) return null
  const ahead = heard.filter((id) =>
    rules.isAheadOfStall(state.progress.get(id)?.matchIndex ?? 0, state.persistedIndex),
  )
  // The target of the last leadership transfer didn't take over, or leadership came back to this stalled node.
  const tried = [state.storageStall.handedOverTo]
  return bestSuccessor(context, { candidates: ahead, tried })
}

type StallRules = Pick<Core['rules'], 'hasWon' | 'isAheadOfStall'>
