// Scenario: a follower rejoins over a 1 Mbit/s link and is missing an entry that takes longer to transfer than the
// connection's idle timeout. It must receive that entry and a later one in little more than the time needed to send
// them once (H93, H95).
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { CallerAction } from '../../../../dist/testing/cluster/caller.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'

/** Takes eight seconds to send over the slow link. */
export const LONG_COMMAND_BYTES: number = 1_000_000
const KBIT_PER_SECOND = 1_000

/** Slack for follower startup and all round trips, in election timeouts. Too short to allow sending the entry twice. */
const SPARE_TIMEOUTS = 2

/** Client id for this scenario's calls. */
const SLOW_LINK_CLIENT = -5

/** Runs the scenario. All faults must be healed first. Does nothing if there is no quorum without the follower. */
export async function expectCatchUpOverSlowLink<Result, SM extends StateMachine<Uint8Array, Result>>(
  options: LivenessOptions<Uint8Array, Result, SM>,
  nextCommand: () => Uint8Array,
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  const { invariants, leader, soundIds } = cluster
  const far = cluster.processes.find(({ id, isUp }) => id !== leader?.id && isUp && isMember(cluster, id))
  const others = soundIds.filter((id) => id !== far?.id)
  if (invariants.violation !== null || far === undefined || !canMakeProgress(cluster, others)) return
  const changes = invariants.leaderChanges
  const long = new Uint8Array(LONG_COMMAND_BYTES)
  long.set(nextCommand())
  far.crash()
  await write(options, long)
  cluster.inject({ type: 'slowLine', node: far.id, kbitPerSecond: KBIT_PER_SECOND, forMs: Number.POSITIVE_INFINITY })
  far.start()
  const onLineMs = (8 * LONG_COMMAND_BYTES) / KBIT_PER_SECOND
  const dueAtMs = cluster.nowMs + onLineMs + SPARE_TIMEOUTS * electionTimeoutMs
  await cluster.run(cluster.nowMs + onLineMs / 2)
  await write(options, nextCommand())
  const { lastIndex } = invariants.committed
  const hasAll = (): boolean => far.disk.lastIndex >= lastIndex
  await cluster.run(dueAtMs, hasAll)
  // A new leader would resend the entry, so the deadline only applies if the leader didn't change.
  if (!hasAll() && invariants.leaderChanges === changes) {
    const problem = `${far.id} has ${far.disk.lastIndex} of ${lastIndex} entries, though its line could carry them in ${onLineMs} ms`
    invariants.fail('liveness', `no liveness: ${problem}`)
  }
  cluster.coverage.count('point.liveOverSlowLine')
  healAll(cluster)
  await expectLiveness(options)
}

async function write<Result, SM extends StateMachine<Uint8Array, Result>>(
  { cluster, caller, electionTimeoutMs }: LivenessOptions<Uint8Array, Result, SM>,
  command: Uint8Array,
): Promise<void> {
  const { leader } = cluster
  if (leader === null) return
  const action: CallerAction<Uint8Array, SM> = {
    type: 'propose',
    commands: [command],
    asMany: false,
    input: 'slowLine',
  }
  let isOver = false
  caller.call(
    { process: leader, client: SLOW_LINK_CLIENT, action, timeoutMs: electionTimeoutMs },
    () => (isOver = true),
  )
  await cluster.run(cluster.nowMs + 2 * electionTimeoutMs, () => isOver)
}
