// The wording about rolled-back disks (H131) shared by the log, the status and `diagnose`. Imports nothing from the core, so the status
// page doesn't either.
import type { LostEntries } from '../../core/progress.js'
import type { NodeId } from '../../core/types.js'
import type { Standstill } from './standstill.js'

/** The node can't distinguish a rolled-back disk elsewhere from being cut off while the others continue, so the text must be true for both. */
export function standstillText({ commitIndex, toldBy }: Standstill): string {
  return (
    `Entries up to ${commitIndex} were committed, and this node lacks some of them: it waits for a leader that has them. ` +
    `${standstillAdvice(toldBy)} Don't restart this node meanwhile: it would lose the record that they were committed`
  )
}

/** Advice on how to end a standstill. `toldBy` had the entries. */
export function standstillAdvice(toldBy: NodeId): string {
  return (
    `Start or reconnect '${toldBy}', or another voter that has them. Only if all of those are permanently lost, accept the loss ` +
    'with recoverCluster.'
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
