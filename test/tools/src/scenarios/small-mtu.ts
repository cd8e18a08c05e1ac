// One machine loses large messages, and nothing else is wrong (H132). If it leads, heartbeats keep it in office, and yet a large command must
// be committed soon, whether the leader got it or it was lost on its way there. If it follows, leadership must not move.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { CallerAction } from '../../../../dist/testing/cluster/caller.js'
import { canGoOn, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import type { SimulatedProcess } from '../../../../dist/testing/cluster/simulated-process.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'

/** The largest command of a run doesn't pass. Heartbeats, votes and a short entry do. */
const COMMAND_BYTES = 256
const PORT_BYTES = 250

/** Two until a forward is given up, three until the loss counts, and an election, also with timings that differ between nodes. */
const NARROW_TIMEOUTS = 20

/** A leader that tested its links or handed over during the faults lets so much time pass before it does that again, ms. */
const PATIENCE_MS = 60_000

/** Client number of these calls. */
const NARROW_CLIENT = -6

/** All faults must be healed before. Does nothing if a majority needs the machine that is drawn. */
export async function expectWritesPastNarrowPort<Result, SM extends StateMachine<Uint8Array, Result>>(
  options: LivenessOptions<Uint8Array, Result, SM>,
  { nextCommand, random }: { readonly nextCommand: () => Uint8Array; readonly random: SimulationRandom },
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  await expectLiveness(options)
  const { invariants, leader, soundIds, ids } = cluster
  const followers = cluster.processes.filter((one) => one !== leader && one.isUp && isMember(cluster, one.id))
  if (invariants.violation !== null || leader === null || followers.length === 0 || soundIds.length < ids.length) return
  const narrow = random.chance(0.7) ? leader : random.pick(followers)
  const others = ids.filter((id) => id !== narrow.id)
  if (!canGoOn(cluster, others)) return
  const writer = narrow === leader && random.chance(0.5) ? random.pick(followers) : leader
  const { escape = null, testedAt = 0 } = leader.current?.witness.coreState ?? {}
  const boundMs = NARROW_TIMEOUTS * electionTimeoutMs + (escape !== null || testedAt > 0 ? 2 * PATIENCE_MS : 0)
  const [changes, untilMs] = [invariants.leaderChanges, cluster.nowMs + boundMs]
  cluster.coverage.count('point.narrowPort')
  cluster.inject({ type: 'narrowPort', node: narrow.id, maxBytes: PORT_BYTES })
  let isWritten = false
  while (!isWritten && cluster.nowMs < untilMs && invariants.violation === null) {
    // The clients of the machine itself have to turn to another one, once it doesn't lead any more.
    const through = writer === narrow ? (cluster.leader ?? writer) : writer
    isWritten = await writeLarge(options, through, nextCommand())
  }
  if (narrow === leader && invariants.leaderChanges > changes) cluster.coverage.count('point.narrowPort.leaderReplaced')
  if (narrow !== leader) await cluster.run(cluster.nowMs + NARROW_TIMEOUTS * electionTimeoutMs)
  const trouble = `only ${narrow.id} loses large messages (H132)`
  if (!isWritten) invariants.fail('liveness', `no liveness: no large command in ${boundMs} ms, though ${trouble}`)
  if (narrow !== leader && invariants.leaderChanges > changes)
    invariants.fail('leader-changes', `${leader.id} was replaced, though ${trouble}`)
  healAll(cluster)
  await expectLiveness(options)
}

/** Takes two election timeouts at most, and that long if it fails. */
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
    caller.call({ process, client: NARROW_CLIENT, action, timeoutMs: electionTimeoutMs }, ({ outcome }) => {
      isWritten = outcome === 'ok'
    })
  }
  await cluster.run(cluster.nowMs + 2 * electionTimeoutMs, () => isWritten)
  return isWritten
}
