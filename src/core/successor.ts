// Chooses the voter that takes over from this leader (thesis §3.10). Every handover asks here, whatever its reason, so
// that none prefers a voter that would have to pass leadership on.
import { type DiskLevel, diskLevelOf } from './peer-disks.js'
import { heardAt, isResponsive, type Progress } from './progress.js'
import type { CoreOptions, CoreView } from './state.js'
import type { NodeId } from './types.js'
import type { DeepReadonly } from './view.js'

/** How much later than the others a voter may respond without lagging, as a share of the heartbeat interval. */
const LAG_SHARE = 1 / 4

const DISK_RANKS: Readonly<Record<DiskLevel, number>> = { ok: 0, reserve: 1, full: 2 }
/** A lagging voter ranks below every disk, because a transfer that times out is worse than a second handover. */
const LAGGING_RANK = 3

export interface SuccessorContext {
  readonly state: CoreView
  readonly options: Pick<CoreOptions, 'electionTimeoutMs' | 'heartbeatIntervalMs'>
}

export interface SuccessorChoice {
  /** The nodes that the handover's reason allows. Only other voters qualify. @defaultValue all */
  readonly candidates?: readonly NodeId[] | undefined
  /**
   * The worst disk that is still better than keeping this leader.
   * @defaultValue `full`, for a leader that must leave, or completes no command
   */
  readonly worstDisk?: DiskLevel
  /** The voters that have declined leadership, or failed to keep it. */
  readonly tried?: readonly (NodeId | null | undefined)[]
}

/**
 * Returns the best successor among the voters that responded within an election timeout, or null. Just after an
 * election, if none has responded yet, those in their grace period count.
 */
export function bestSuccessor(context: SuccessorContext, choice: SuccessorChoice = {}): NodeId | null {
  const { state, options } = context
  const { candidates = state.quorum.incoming, worstDisk = 'full', tried = [] } = choice
  const voters = [...state.progress].filter(([id]) => candidates.includes(id) && state.quorum.incoming.includes(id))
  const responsive = voters.filter(([, progress]) => isResponsive(context, progress))
  const lastConfirmedAt = Math.max(...voters.map(([, { confirmedAt }]) => confirmedAt))
  const ranked = (responsive.length > 0 ? responsive : voters).flatMap(([id, progress]) => {
    const { matchIndex, confirmedAt } = progress
    const diskRank = DISK_RANKS[diskLevelOf(context, id)]
    const silentMs = state.now - heardAt(state, progress)
    if (silentMs >= options.electionTimeoutMs || diskRank > DISK_RANKS[worstDisk]) return []
    // The first criterion that differs decides, and the lower value wins.
    const criteria = [
      Number(tried.includes(id)),
      isLagging(context, progress, lastConfirmedAt) ? LAGGING_RANK : diskRank,
      -matchIndex,
      // When entries get lost, every voter lags.
      diskRank,
      -confirmedAt,
      // The voter that answered the latest heartbeat first is the nearest. Without an answer, recent contact counts.
      Number.isFinite(confirmedAt) ? -silentMs : silentMs,
      Number(!state.termVotes.has(id)),
    ]
    return { id, criteria }
  })
  ranked.sort((one, other) => compareCriteria(one.criteria, other.criteria))
  return ranked[0]?.id ?? null
}

/**
 * Returns the next voter in a round of offers, or null once all have been tried. Leadership is offered to each voter in
 * turn, because only a voter itself knows whether its state machine is stalled or behind.
 */
export function nextToOffer(context: SuccessorContext, choice: SuccessorChoice): NodeId | null {
  const best = bestSuccessor(context, choice)
  return choice.tried?.includes(best) ? null : best
}

/** Returns the peers that have responded within an election timeout. A handover may need them to form a quorum. */
export function responsivePeers(context: {
  readonly state: CoreView
  readonly options: Pick<CoreOptions, 'electionTimeoutMs'>
}): NodeId[] {
  return [...context.state.progress].flatMap(([id, progress]) => (isResponsive(context, progress) ? id : []))
}

/**
 * Returns whether a voter may be disconnected, dead, distant or slow, and so might not take over in time.
 * @param lastConfirmedAt - send time of the latest heartbeat that any candidate has answered
 */
function isLagging(
  { state, options }: SuccessorContext,
  progress: DeepReadonly<Progress>,
  lastConfirmedAt: number,
): boolean {
  const toleranceMs = LAG_SHARE * options.heartbeatIntervalMs
  if (progress.state !== 'replicate' || lastConfirmedAt - progress.confirmedAt > toleranceMs) return true
  // Under load, even a healthy voter lacks the latest committed entries, but it keeps acknowledging.
  const isAcknowledging = state.now - progress.waitingSince <= toleranceMs
  return progress.matchIndex < (isAcknowledging ? state.commitAtHeartbeats[0] : state.commitIndex)
}

function compareCriteria(one: readonly number[], other: readonly number[]): number {
  const at = one.findIndex((value, index) => value !== other[index])
  return (one[at] ?? 0) - (other[at] ?? 0)
}
