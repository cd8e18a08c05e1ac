// Chooses the voter that takes over from this leader (thesis §3.10). Every handover asks here, whatever its reason, so
// that none prefers a voter that would have to pass leadership on.
import { type DiskLevel, diskLevelOf } from './peer-disks.js'
import { heardAt, isResponsive, type Progress } from './progress.js'
import type { CoreOptions, CoreView } from './state.js'
import type { NodeId } from './types.js'
import type { DeepReadonly } from './view.js'

/** A voter lags if its last answered heartbeat is this many intervals older than another's. One may be in flight. */
const LAG_HEARTBEATS = 1.5

const DISK_RANKS: Readonly<Record<DiskLevel, number>> = { ok: 0, reserve: 1, full: 2 }

type PeerView = DeepReadonly<Progress>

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
  /** Whether to choose the voter that should take over soonest, even if another has more space. */
  readonly ignoresSpace?: boolean
}

/**
 * Returns the best successor among the voters that responded within an election timeout, or null. Just after an
 * election, if none has responded yet, those in their grace period count.
 *
 * The voters are ordered by how soon they should take over. A later one wins only if it has more disk space and keeps
 * up, because a transfer that times out is worse than a second handover.
 */
export function bestSuccessor(context: SuccessorContext, choice: SuccessorChoice = {}): NodeId | null {
  const { state, options } = context
  const { candidates = state.quorum.incoming, worstDisk = 'full', tried = [] } = choice
  const voters = [...state.progress].filter(([id]) => candidates.includes(id) && state.quorum.incoming.includes(id))
  const responsive = voters.filter(([, progress]) => isResponsive(context, progress))
  const ranked = (responsive.length > 0 ? responsive : voters).flatMap(([id, progress]) => {
    const { matchIndex, confirmedAt } = progress
    const diskRank = DISK_RANKS[diskLevelOf(context, id)]
    const silentMs = state.now - heardAt(state, progress)
    if (silentMs >= options.electionTimeoutMs || diskRank > DISK_RANKS[worstDisk]) return []
    const wasTried = tried.includes(id)
    // The first criterion that differs decides, and the lower value wins.
    const criteria = [
      Number(wasTried),
      -matchIndex,
      // A closed connection restarts the probe.
      Number(progress.state !== 'replicate'),
      -confirmedAt,
      // The voter that answered the latest heartbeat first is the nearest. Without an answer, recent contact counts.
      Number.isFinite(confirmedAt) ? -silentMs : silentMs,
      Number(!state.termVotes.has(id)),
    ]
    return { id, progress, diskRank, wasTried, criteria }
  })
  const [first] = ranked.sort((one, other) => compareCriteria(one.criteria, other.criteria))
  if (first === undefined || choice.ignoresSpace === true) return first?.id ?? null
  const rivals = ranked.filter(
    (each) => each.wasTried === first.wasTried && keepsUp(context, each.progress, first.progress),
  )
  return rivals.reduce((best, each) => (each.diskRank < best.diskRank ? each : best), first).id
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

/** Returns false if a voter is known to be disconnected, dead, distant or slow, compared with the `first` in the order. */
function keepsUp({ state, options }: SuccessorContext, voter: PeerView, first: PeerView): boolean {
  if (voter.state !== 'replicate' && first.state === 'replicate') return false
  if (first.confirmedAt > voter.confirmedAt + LAG_HEARTBEATS * options.heartbeatIntervalMs) return false
  // Under load, even a healthy voter lacks the latest committed entries.
  return voter.matchIndex >= Math.min(first.matchIndex, state.commitAtHeartbeats[0])
}

function compareCriteria(one: readonly number[], other: readonly number[]): number {
  const at = one.findIndex((value, index) => value !== other[index])
  return (one[at] ?? 0) - (other[at] ?? 0)
}
