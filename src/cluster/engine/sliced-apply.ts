// Applies the commands that add or remove a whole BullMQ flow in time slices. In one turn of the event loop, 10,000 jobs
// would delay every member's heartbeats at once, and cause an election.
import type { Clock } from '../../interfaces/clock.js'
import type { ApplyContext, StateMachine } from '../../interfaces/state-machine.js'
import { ignore, isThenable } from '../../base/promises.js'
import { TimeSlices } from '../../node/platform/time-slices.js'
import type { ClusterAnswer, ClusterCommand, ClusterState } from '../state/cluster-state.js'
import type { Steps } from '../state/steps.js'

/** Returns `state` itself, whose `apply` may now return a promise. So only the node may call it. */
export function withSlicedApply(state: ClusterState, clock: Clock): StateMachine<ClusterCommand, ClusterAnswer> {
  const { apply } = state
  const run = (steps: Steps<ClusterAnswer>, slices: TimeSlices): ClusterAnswer | Promise<ClusterAnswer> => {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value
      if (slices.isOver()) return slices.next().then(() => run(steps, slices))
    }
  }
  const applyInSlices = (command: ClusterCommand, entry: ApplyContext): ClusterAnswer | Promise<ClusterAnswer> => {
    const steps = state.stepsOf(command, entry)
    if (steps === null) return apply(command, entry)
    const answer = run(steps, new TimeSlices(clock))
    if (!isThenable(answer)) return answer
    const applied = Promise.resolve(answer).finally(() => (state.applying = null))
    state.applying = applied.then(ignore, ignore)
    return applied
  }
  return Object.assign(state, { apply: applyInSlices })
}
