// The wording about rolled-back disks (H131) shared by the log, the status and `diagnose`. Imports nothing from the core, so the status
// page doesn't either.
import type { LostEntries } from '../../core/progress.js'
import type { NodeId } from '../../core/types.js'
import type { Standstill } from './standstill.js'

/**
 * Explains that this leaderless node lacks committed entries. Either another node's disk was rolled back, or this node
 * is cut off while the cluster continues. The node can't tell which, so the text must be true for both.
 */
export function standstillText({ commitIndex, toldBy, recordedIn }: Standstill): string {
  const restart =
    recordedIn === undefined
      ? "Don't restart this node meanwhile: it would lose the record that they were committed"
      : `A restart keeps this record. To accept the loss without helios-raft recover, stop this node and delete ${recordedIn}`
  return (
    `Entries up to ${commitIndex} were committed, and this node lacks some of them: it waits for a leader that has them. ` +
    `${standstillAdvice(toldBy)} ${restart}`
  )
}

/**
 * Advice for a cluster that can't elect a leader because committed entries are missing. `toldBy` is the former leader
 * that had those entries.
 */
export function standstillAdvice(toldBy: NodeId): string {
  return (
    `Start or reconnect '${toldBy}', or another voter that has them. Only if all of those are permanently lost, accept the loss ` +
    'with helios-raft recover.'
  )
}

/** Explains why a member is missing entries that it acknowledged. Worded to follow a colon. */
export const ROLLBACK_CAUSE: string = 'its disk was rolled back or loses writes'

/** Formats a range as "entry 4" or "entries 4 to 9". */
export function entriesText({ firstIndex, lastIndex }: Pick<LostEntries, 'firstIndex' | 'lastIndex'>): string {
  return firstIndex === lastIndex ? `entry ${firstIndex}` : `entries ${firstIndex} to ${lastIndex}`
}

/** Describes a member that lost entries and hasn't been repaired yet. */
export function lostEntriesText(member: NodeId, lost: Pick<LostEntries, 'firstIndex' | 'lastIndex'>): string {
  return `'${member}' has lost ${entriesText(lost)}, which it had acknowledged: ${ROLLBACK_CAUSE}.`
}
