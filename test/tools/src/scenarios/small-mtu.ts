// Scenario: one machine drops large messages in an otherwise healthy cluster (H132). If it is the leader, its
// heartbeats still get through, but a large command must commit soon anyway, whether it reached the leader or was
// dropped on the way. If it is a follower, the leader must not change.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { CallerAction } from '../../../../dist/testing/cluster/caller.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import type { SimulatedProcess } from '../../../../dist/testing/cluster/simulated-process.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'

/** Sizes chosen so that the run's largest command is dropped, while heartbeats, votes and a short entry get through. */
const COMMAND_BYTES = 256
const MTU_BYTES = 250

/**
 * Deadline in election timeouts: two for a forwarded call to time out, three to detect the loss, plus an election, with
 * slack for nodes with different timings.
 */
const SMALL_MTU_TIMEOUTS = 20

/**
 * Cooldown in ms before a leader that probed its links or transferred leadership during the fault phase does so again.
 */
const COOLDOWN_MS = 60_000

/** Client id for this scenario's calls. */
const SMALL_MTU_CLIENT = -6

/**
 * Runs the scenario. All faults must be healed first. Does nothing if there is no quorum without the randomly chosen
 * machine.
 */
export async function expectWritesDespiteSmallMtu<Result, SM extends StateMachine<Uint8Array, Result>>(
  options: LivenessOptions<Uint8Array, Result, SM>,
  { nextCommand, random }: { readonly nextCommand: () => Uint8Array; readonly random: SimulationRandom },
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  await expectLiveness(options)
  const { invariants, leader, soundIds } = cluster
  const followers = cluster.processes.filter((one) => one !== leader && one.isUp && isMember(cluster, one.id))
  if (invariants.violation !== null || leader === null || followers.length === 0) return
  const narrow = random.chance(0.7) ? leader : random.pick(followers)
  const others = soundIds.filter((id) => id !== narrow.id)
  if (!canMakeProgress(cluster, others)) return
  const writer = narrow === leader && random.chance(0.5) ? random.pick(followers) : leader
  const { lostEntriesTransfer = null, largeNoopAt = 0 } = leader.current?.observer.coreState ?? {}
  const boundMs =
    SMALL_MTU_TIMEOUTS * electionTimeoutMs + (lostEntriesTransfer !== null || largeNoopAt > 0 ? 2 * COOLDOWN_MS : 0)
  const changes = invariants.leaderChanges
  const untilMs = cluster.nowMs + boundMs
  cluster.coverage.count('point.narrowPort')
  cluster.inject({ type: 'narrowPort', node: narrow.id, maxBytes: MTU_BYTES })
  let isWritten = false
  while (!isWritten && cluster.nowMs < untilMs && invariants.violation === null) {
    // Once the affected machine is no longer the leader, its own clients must switch to another node.
    const through = writer === narrow ? (cluster.leader ?? writer) : writer
    isWritten = await writeLarge(options, through, nextCommand())
  }
  if (narrow === leader && invariants.leaderChanges > changes) cluster.coverage.count('point.narrowPort.leaderReplaced')
  if (narrow !== leader) await cluster.run(cluster.nowMs + SMALL_MTU_TIMEOUTS * electionTimeoutMs)
  const trouble = `only ${narrow.id} loses large messages (H132)`
  if (!isWritten) invariants.fail('liveness', `no liveness: no large command in ${boundMs} ms, though ${trouble}`)
  if (narrow !== leader && invariants.leaderChanges > changes) {
    invariants.fail('leader-changes', `${leader.id} was replaced, though ${trouble}`)
  }
  healAll(cluster)
  await expectLiveness(options)
}

/**
 * Proposes a large command and returns whether it succeeded. Waits up to two election timeouts, and the full time on
 * failure.
 */
async function writeLarge<Result, SM extends StateMachine<Uint8Array, Result>>(
  { cluster, caller, electionTimeoutMs }: LivenessOptions<Uint8Array, Result, SM>,
  process: SimulatedProcess<Uint8Array, Result, SM>,
  beginning: Uint8Array,
): Promise<boolean> {
  const command = new Uint8Array(COMMAND_BYTES)
  command.set(beginning)
  const action: CallerAction<Uint8Array, SM> = { type: 'propose', commands: [command], asMany: false, input: 'large' }
  let isWritten = false
  if (process.isUp) {
    caller.call({ process, client: SMALL_MTU_CLIENT, action, timeoutMs: electionTimeoutMs }, ({ outcome }) => {
      isWritten = outcome === 'ok'
    })
  }
  await cluster.run(cluster.nowMs + 2 * electionTimeoutMs, () => isWritten)
  return isWritten
}
