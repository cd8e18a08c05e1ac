// Chooses the voter that takes over from this leader (thesis §3.10). Every handover asks here, whatever its reason, so
// that none gives leadership to a voter that would have to pass it on.
import { type DiskLevel, diskLevelOf } from './peer-disks.js'
import { heardAt, isResponsive, type Progress } from './progress.js'
import type { CoreOptions, CoreView } from './state.js'
import type { NodeId } from './types.js'
import type { DeepReadonly } from './view.js'

/** A voter that has missed this many heartbeats may be dead, although it still counts as responsive. */
const SILENT_HEARTBEATS = 2

/** The disk levels, from the best to the worst. */
const DISK_LEVELS: readonly DiskLevel[] = ['ok', 'reserve', 'full']

export interface SuccessorContext {
  readonly state: CoreView
  readonly options: Pick<CoreOptions, 'electionTimeoutMs' | 'heartbeatIntervalMs'>
}

export interface SuccessorChoice {
  /** The nodes that the handover's reason allows; by default, all. Only other voters qualify. */
  readonly candidates?: readonly NodeId[]
  /**
   * The worst disk that a successor may have: `ok` if this leader serves its clients, `reserve` if it doesn't, and
   * `full` if it has to leave.
   */
  readonly worstDisk: DiskLevel
  /** The voters that have declined leadership, or failed to keep it. */
  readonly tried?: readonly (NodeId | null | undefined)[]
}

/**
 * Returns the best successor among the voters that responded within an election timeout, or null. Just after an
 * election, if none has responded yet, those in their grace period count.
 */
export function bestSuccessor(context: SuccessorContext, choice: SuccessorChoice): NodeId | null {
  const { state, options } = context
  const { candidates = state.quorum.incoming, worstDisk, tried = [] } = choice
  const voters = candidates.flatMap((id) => {
    const progress = state.progress.get(id)
    if (progress === undefined || !state.quorum.incoming.includes(id)) return []
    return { id, progress, disk: diskLevelOf(context, id), heardAt: heardAt(state, progress) }
  })
  const responsive = voters.filter(({ progress }) => isResponsive(context, progress))
  const ranked = (responsive.length > 0 ? responsive : voters)
    .filter((voter) => state.now - voter.heardAt < options.electionTimeoutMs)
    .filter(({ disk }) => DISK_LEVELS.indexOf(disk) <= DISK_LEVELS.indexOf(worstDisk))
    .map(({ id, progress, disk, heardAt: at }) => ({
      id,
      // The first criterion that differs decides, and the lower value wins.
      criteria: [
        Number(disk === 'full'),
        Number(tried.includes(id)),
        // A transfer to a voter that can't catch up times out, which is worse than a second handover.
        Number(isLagging(context, progress)),
        Number(disk === 'reserve'),
        -progress.matchIndex,
        -progress.confirmedAt,
        // The voter that answered the latest heartbeat first is the nearest. Without an answer, recent contact counts.
        Number.isFinite(progress.confirmedAt) ? at : -at,
        Number(!state.termVotes.has(id)),
      ],
    }))
    .sort((one, other) => compareCriteria(one.criteria, other.criteria))
  return ranked[0]?.id ?? null
}

/**
 * Returns the next voter in a round of offers, or null once the round is over. Leadership is offered to each voter in
 * turn, because only a voter itself knows whether its state machine is stalled or behind.
 */
export function nextToOffer(
  context: SuccessorContext,
  candidates: readonly NodeId[],
  offered: readonly NodeId[],
): NodeId | null {
  const best = bestSuccessor(context, { candidates, worstDisk: 'reserve', tried: offered })
  return best === null || offered.includes(best) ? null : best
}

/** Returns whether a voter has fallen silent, or lacks committed entries that aren't about to be stored. */
function isLagging({ state, options }: SuccessorContext, progress: DeepReadonly<Progress>): boolean {
  const { heartbeatIntervalMs } = options
  if (state.now - heardAt(state, progress) > SILENT_HEARTBEATS * heartbeatIntervalMs) return true
  if (progress.matchIndex >= state.commitIndex) return false
  const stuckMs = state.now - (progress.stuckSince ?? state.now)
  return progress.state !== 'replicate' || progress.nextIndex <= state.commitIndex || stuckMs >= heartbeatIntervalMs
}

function compareCriteria(one: readonly number[], other: readonly number[]): number {
  const at = one.findIndex((value, index) => value !== other[index])
  return (one[at] ?? 0) - (other[at] ?? 0)
}
