// Holds back the promotion of learners that have the log, until the driver has checked their states. A voter whose state
// is wrong, or whose state machine fails during the replay, stops, and may take the majority with it. The core knows
// nothing of states, so it only records what the driver reports.
import type { Core } from './core.js'
import type { LearnerCheckedEvent } from './event.js'
import { votersOf } from './membership-change.js'
import { isVoter } from './quorum.js'
import type { Change, CoreView } from './state.js'
import type { NodeId } from './types.js'

/**
 * Returns the change with its check begun, or null if it needs none. Called once its learners have stored the log.
 * The change that creates a cluster needs none, because no command has been applied yet.
 */
export function withLearnerCheck({ state, options }: Core, change: Change): Change | null {
  const isNeeded = options.checksLearners === true && !change.force && state.founding === null
  if (!isNeeded || change.learnerCheck !== undefined || change.catchUps.length === 0) return null
  const awaited = change.catchUps.map(({ id }) => ({ id, lastApplied: 0 }))
  return { ...change, learnerCheck: { index: state.log.lastIndex, awaited } }
}

export function awaitsLearnerCheck({ learnerCheck }: Change): boolean {
  return learnerCheck !== undefined && learnerCheck.awaited.length > 0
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
