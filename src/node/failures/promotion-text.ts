// The wording for a learner that is refused a vote. The leader sends it to the node that asked, so it must stay short.
import type { LogIndex, NodeId } from '../../core/types.js'
import { type Difference, DIVERGENCE_GUIDE, whereText } from './divergence-text.js'

const MAX_FIELDS = 3
const MAX_FIELD_LENGTH = 60

/** Why the state of a learner couldn't be checked. */
export type UncheckedCause = 'silent' | 'restarting' | 'stalled' | 'unreported' | 'partial' | 'voters'

const CAUSES: Readonly<Record<UncheckedCause, string>> = {
  silent: 'has stopped answering. See its log: its apply may have thrown during the replay',
  restarting: 'keeps restarting. See its log: its apply may throw during the replay',
  stalled: 'applies no more entries. See its log: its apply, a query or a snapshot may hang',
  unreported:
    "hasn't applied the log in time, and its release of helios-raft can't report how far it is. See its log, and pause the writes if it lags",
  partial: "can't summarize all of its state. See its log: its digest may fail",
  voters: "has applied the log, but the voters haven't answered the comparison. See their logs: their apply may hang",
}

export function uncheckedLearnerText(
  id: NodeId,
  {
    cause,
    index,
    lastApplied,
  }: { readonly cause: UncheckedCause; readonly index: LogIndex; readonly lastApplied: LogIndex },
): string {
  const position = lastApplied > 0 && lastApplied < index ? ` It had applied ${lastApplied} of ${index} entries.` : ''
  return `'${id}' stays a learner, because it ${CAUSES[cause]}.${position} Ask again when that is fixed; with force it gets a vote unchecked`
}

interface LearnerDifference extends Difference {
  /** False if no state has a majority, so that it was compared with the leader. */
  readonly isOutvoted: boolean
}

export function wrongLearnerText(id: NodeId, { index, fields, isOutvoted }: LearnerDifference): string {
  const where = whereText({
    index,
    fields: fields?.slice(0, MAX_FIELDS).map((name) => name.slice(0, MAX_FIELD_LENGTH)),
  })
  return (
    `'${id}' stays a learner, because its state differs from the ${isOutvoted ? "voters'" : "leader's"} ${where}. ` +
    `Probably its release has another apply, or apply is not deterministic. Start it with the voters' program, and ask again. If it still differs, follow ${DIVERGENCE_GUIDE}`
  )
}
