// Scenario: the application takes back-to-back slices of the event loop on the leader, on a follower or on all members,
// and yields for one iteration of the loop between them. The cluster must keep its leader, and serve (H16).
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { SimulatedProcess } from '../../../../dist/testing/cluster/simulated-process.js'
import { expectLiveness, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import { idsWith, setTimings } from './members.js'

/** The longest slice, in election timeouts: 200 ms with the default timings. */
const LONGEST_SLICE = 0.4

/** The least duration of the application's work, and the deadline of a call during it, in election timeouts. */
const BUSY_TIMEOUTS = 6
const CALL_TIMEOUTS = 30

/** Client id for this scenario's calls. */
const BUSY_CLIENT = -8

interface Job {
  readonly timeline: Timeline
  readonly nextSliceMs: () => number
  readonly isOver: () => boolean
  /** Whether a slice precedes the turn that the node has scheduled, as when the application runs in an I/O callback. */
  readonly precedesTurn: boolean
}

/** Runs the scenario. All faults must be healed first. */
export async function expectLeaderDespiteSlices<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  random: SimulationRandom,
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  for (const id of cluster.ids) setTimings(cluster, id, electionTimeoutMs)
  await expectLiveness(options)
  const { leader, invariants, timeline } = cluster
  if (leader === null || !cluster.soundIds.includes(leader.id)) return
  const term = leader.current?.observer.state?.currentTerm ?? 0
  const followers = idsWith(cluster, 'voter').filter((id) => id !== leader.id)
  const where = followers.length === 0 ? 'leader' : random.pick(['leader', 'follower', 'all'] as const)
  const busyIds = { leader: [leader.id], follower: random.shuffle(followers).slice(0, 1), all: cluster.ids }[where]
  cluster.coverage.count(`point.busy.${where}`)
  const shortest = random.pick([0.1, 0.3, LONGEST_SLICE])
  const nextSliceMs = (): number => random.between(shortest, LONGEST_SLICE) * electionTimeoutMs
  let isOver = false
  for (const process of cluster.processes.filter(({ id }) => busyIds.includes(id))) {
    // On the system clock, a follower answers a heartbeat without waiting for a turn. A simulated one always needs it.
    const precedesTurn = process === leader && random.chance(0.5)
    const job = { timeline, nextSliceMs, precedesTurn, isOver: () => isOver }
    timeline.after(random.between(0, electionTimeoutMs), () => takeSlices(process, job))
  }
  await cluster.run(cluster.nowMs + BUSY_TIMEOUTS * electionTimeoutMs)
  const hasServed = await writeAndRead(options, leader)
  isOver = true
  await cluster.run(cluster.nowMs + LONGEST_SLICE * electionTimeoutMs)
  // A leader whose snapshots seem to block the event loop deliberately transfers leadership before the next one.
  if (invariants.transfers.requestersFrom(term + 1) > 0) return expectLiveness(options)
  const trouble = `the application took slices of the event loop on ${busyIds.join(', ')} (H16)`
  if (cluster.leader !== leader || invariants.leadersFrom(term) > 1) {
    invariants.fail('leader-changes', `${leader.id} lost its leadership while ${trouble}`)
  }
  if (!hasServed) invariants.fail('liveness', `no liveness: ${leader.id} did not serve while ${trouble}`)
}

function takeSlices<Command, Result, SM extends StateMachine<Command, Result>>(
  process: SimulatedProcess<Command, Result, SM>,
  job: Job,
): void {
  if (job.isOver()) return
  const { timeline } = job
  const sliceMs = job.nextSliceMs()
  const next = (): void => takeSlices(process, job)
  const afterTurn = (): void => void timeline.after(0, next)
  process.pause(sliceMs)
  // Events of one instant run in scheduling order: the end of the pause, what it held back, and then the node's turn.
  timeline.after(sliceMs, () => timeline.after(0, job.precedesTurn ? next : afterTurn))
}

/** Returns whether a write and a linearizable read both succeed at the first attempt. */
async function writeAndRead<Command, Result, SM extends StateMachine<Command, Result>>(
  { cluster, caller, electionTimeoutMs, nextWrite, query }: LivenessOptions<Command, Result, SM>,
  process: SimulatedProcess<Command, Result, SM>,
): Promise<boolean> {
  const read = { type: 'read', query, consistency: 'linearizable', input: 'busy' } as const
  const actions = nextWrite === null ? [read] : [nextWrite(), read]
  const timeoutMs = CALL_TIMEOUTS * electionTimeoutMs
  const outcomes: string[] = []
  for (const action of actions) {
    caller.call({ process, client: BUSY_CLIENT, action, timeoutMs }, ({ outcome }) => outcomes.push(outcome))
  }
  await cluster.run(cluster.nowMs + 2 * timeoutMs, () => outcomes.length === actions.length)
  return outcomes.filter((outcome) => outcome === 'ok').length === actions.length
}
