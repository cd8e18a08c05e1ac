// Holds back the promotion of learners that have the log, until the driver has checked their states. A voter whose state
// is wrong, or whose state machine fails during the replay, stops, and may take the majority with it. The core knows
// nothing of states, so it only records what the driver reports.
import { announceCommitEagerly } from './commit-broadcast.js'
import type { Core } from './core.js'
import type { LearnerCheckedEvent } from './event.js'
import { votersOf } from './membership-change.js'
import { isVoter } from './quorum.js'
import type { Change, CoreView } from './state.js'
import type { NodeId } from './types.js'

/**
 * Begins the check, and returns whether the change needed one. Called once the future voters have confirmed the change,
 * so that a hopeless one fails soon. The change that creates a cluster needs none, because it precedes every command.
 */
export function beginLearnerCheck(core: Core, change: Change): boolean {
  const { state, options } = core
  const isNeeded = options.checksLearners === true && state.founding === null
  if (!isNeeded || change.learnerCheck !== undefined || change.catchUps.length === 0) return false
  const awaited = change.catchUps.map(({ id }) => ({ id, lastApplied: 0 }))
  // The voters must confirm again afterwards, because they may die during a long replay.
  state.change = { ...change, confirmation: undefined, learnerCheck: { index: state.log.lastIndex, awaited } }
  // The check waits until the members have applied that index.
  announceCommitEagerly(core)
  return true
}

export function awaitsLearnerCheck({ learnerCheck }: Change): boolean {
  return learnerCheck !== undefined && learnerCheck.awaited.length > 0
}

/**
 * Whether a new request takes the place of the change in progress. A node that joins by itself asks again, so its replay
 * needn't block other changes. It doesn't yield to another learner that joins, or the two would interrupt each other.
 */
export function yieldsToRequest({ change, progress }: CoreView, request: Pick<Change, 'origin' | 'asked'>): boolean {
  if (change === null || !awaitsLearnerCheck(change) || !isJoin(change)) return false
  if (isJoin(request)) return !progress.has(request.origin ?? '')
  // The joining node's next request would undo a change that takes its vote.
  const { type, members } = request.asked
  const named = members.find(({ id }) => id === change.origin)
  if (named === undefined) return type !== 'set'
  return type === 'promote' || (type === 'add' && named.suffrage === 'voter')
}

function isJoin({ origin, asked }: Pick<Change, 'origin' | 'asked'>): boolean {
  return asked.type === 'add' && asked.members.every(({ id }) => id === origin)
}

/** Whether the change in progress would give this learner a vote, and may still be refused because of its state. */
export function mayRefusePromotion({ change, quorum, founding }: CoreView, id: NodeId): boolean {
  if (change === null || change.force || change.phase === 'voting' || founding !== null) return false
  return !isVoter(quorum, id) && votersOf(change.wanted).includes(id)
}

/** Records how far a learner has applied the log, or that it has passed its check. */
export function recordLearnerCheck({ state }: Core, { member, outcome, index }: LearnerCheckedEvent): void {
  const { change } = state
  if (change?.learnerCheck === undefined) return
  const check = change.learnerCheck
  const hasPassed = outcome === 'passed' && index >= check.index
  const awaited = check.awaited.flatMap((each) => {
    if (each.id !== member) return each
    return hasPassed ? [] : { id: member, lastApplied: Math.max(each.lastApplied, index) }
  })
  state.change = { ...change, learnerCheck: { ...check, awaited } }
}
