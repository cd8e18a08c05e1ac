// The part of a run after the faults: heals the cluster step by step, and requires service in each scenario.
// test/tools/checks.md lists the steps, and test/tools/excuses.md what excuses a cluster from them.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { CallerAction } from '../../../../dist/testing/cluster/caller.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'
import { type DiskSpeed, HEALTHY_DISK } from '../../../../dist/testing/disk/virtual-disk.js'
import { expectAgreement, settleCalls } from '../../../../dist/testing/liveness/final-checks.js'
import {
  expectLiveness,
  expectSettledMembership,
  healAll,
  type LivenessOptions,
} from '../../../../dist/testing/liveness/liveness.js'
import { expectServiceWithoutDials } from '../scenarios/hung-dials.js'
import { expectLease } from '../scenarios/leases.js'
import { LivenessCommands } from '../scenarios/liveness-commands.js'
import { healRandomQuorum } from '../../../../dist/testing/liveness/random-quorum.js'
import { expectCatchUpOverSlowLink, LONG_COMMAND_BYTES } from '../scenarios/slow-link.js'
import { expectSteadyLeader } from '../scenarios/steady-leader.js'
import { expectLeaderThatApplies, expectSnapshotAbandoned } from '../scenarios/hung-machine.js'
import { expectNoStaleReadFromDuplicates } from '../scenarios/late-read-copies.js'
import { expectWritesDespiteSmallMtu } from '../scenarios/small-mtu.js'
import { expectResultsOfSlowLeader } from '../scenarios/slow-leader.js'
import { replaceWiped } from '../scenarios/replace-wiped.js'
import { expectServiceOfBareMajority } from '../scenarios/bare-majority.js'
import { expectLeaderDespiteSlices } from '../scenarios/busy-application.js'
import { expectElectionDespiteShortTimeouts } from '../scenarios/short-timeouts.js'
import type { ChainMachine, ChainState } from '../swarm/chain-machine.js'
import type { SwarmSettings } from '../swarm/swarm-settings.js'

/** The scenarios of which each run ends with one, weighted by how often each is listed. */
const ENDINGS = ['bareMajority', 'bareMajority', 'shortTimeouts', 'busyApplication'] as const

export type Ending = (typeof ENDINGS)[number]

type Liveness = LivenessOptions<Uint8Array, ChainState, ChainMachine>

interface Recovery extends Pick<Liveness, 'cluster' | 'caller' | 'excuses'> {
  readonly settings: SwarmSettings
  readonly random: SimulationRandom
  readonly ending: Ending | undefined
}

const queryState = (machine: ChainMachine): ChainState => machine.state

/** Fraction of runs that also check liveness with every disk slower than an election timeout. */
const SLOW_DISKS_RATIO = 0.1
/** Recovery targets for a cluster in which every write takes longer than an election timeout (H125). */
const SLOW_DISK_TARGETS = { timeouts: 100, callsPerNode: 1, callTimeouts: 30, maxLeaderChanges: 6 }

/** Runs every check of liveness, until all calls have settled and the replicas agree. */
export async function expectRecovery(recovery: Recovery): Promise<void> {
  const { cluster, caller, excuses, settings, random } = recovery
  const { electionTimeoutMs } = settings.shape.options
  const commands = new LivenessCommands()
  const nextCommand = (): Uint8Array => commands.next()
  const nextWrite = () => writeOf(nextCommand())
  const liveness = { cluster, caller, excuses, electionTimeoutMs, nextWrite, query: queryState }
  const nodes = healRandomQuorum(cluster, random.fork('quorum'))
  await expectLiveness({ ...liveness, nodes })
  healAll(cluster)
  await expectLiveness(liveness)
  await expectSettledMembership(cluster, electionTimeoutMs)
  if (await replaceWiped(cluster, electionTimeoutMs)) await expectLiveness(liveness)
  for (const scenario of scenariosOf(recovery, liveness, nextCommand)) {
    // Most scenarios would do nothing during an election.
    if (cluster.leader === null) await expectLiveness(liveness)
    await scenario()
  }
  const settleMs = 2 * settings.workload.timeoutMs[1]
  await settleCalls(cluster, settleMs)
  if (cluster.changes.hasOpenRequest) {
    cluster.invariants.fail('call-settles', 'a change of the membership never settled after a pause')
  }
  await expectAgreement(cluster, { withinMs: 4 * electionTimeoutMs, query: queryState })
}

/** Yields the run's scenarios in order. Each begins and ends with all faults healed. */
function* scenariosOf(
  recovery: Recovery,
  liveness: Liveness,
  nextCommand: () => Uint8Array,
): Generator<() => Promise<void>> {
  const { cluster, caller, settings, random } = recovery
  const { electionTimeoutMs, limits } = settings.shape.options
  yield () => expectResultsOfSlowLeader({ cluster, caller, electionTimeoutMs, nextCommand })
  yield () => expectSteadyLeader(cluster, { electionTimeoutMs, random: random.fork('steady') })
  if (settings.bias === 'staleReads') yield () => expectNoStaleReadFromDuplicates(liveness)
  if (settings.bias === 'lease') yield () => expectLease(liveness)
  // The node that was partitioned until now has requested votes from all others, so it is connected to them.
  if (settings.usesTcp === true) yield () => expectServiceWithoutDials(liveness)
  const takesLong = (limits?.commandBytes ?? 0) >= LONG_COMMAND_BYTES
  if (settings.usesTcp === true && takesLong) yield () => expectCatchUpOverSlowLink(liveness, nextCommand)
  if (settings.bias === 'liveness') {
    const hang = (machine: ChainMachine): (() => void) => machine.hang()
    yield () => expectLeaderThatApplies({ cluster, caller, electionTimeoutMs, nextCommand, hang })
    yield () => expectSnapshotAbandoned({ cluster, electionTimeoutMs, hang })
    yield () => expectWritesDespiteSmallMtu(liveness, { nextCommand, random: random.fork('narrow port') })
  }
  // Runs after all nodes have caught up, because catching up on a slow disk would exceed any deadline.
  if (random.fork('slow disks').chance(SLOW_DISKS_RATIO)) yield () => expectServiceOnSlowDisks(liveness)
  yield () => runEnding(recovery, liveness)
}

async function expectServiceOnSlowDisks(liveness: Liveness): Promise<void> {
  const { cluster, electionTimeoutMs } = liveness
  cluster.coverage.count('point.liveOnSlowDisks')
  for (const { disk } of cluster.processes) disk.speed = slowerThan(electionTimeoutMs)
  await expectLiveness({ ...liveness, pace: SLOW_DISK_TARGETS })
  healAll(cluster)
  await expectLiveness(liveness)
}

/** An ending leaves the members or their timings changed, so no other scenario can follow it. */
async function runEnding(recovery: Recovery, liveness: Liveness): Promise<void> {
  const { cluster, settings } = recovery
  const random = recovery.random.fork('ending')
  await cluster.run(cluster.network.clearAtMs)
  await expectSettledMembership(cluster, liveness.electionTimeoutMs)
  if (cluster.invariants.violation !== null || !canMakeProgress(cluster, cluster.soundIds)) return
  switch (recovery.ending ?? random.pick(ENDINGS)) {
    case 'bareMajority':
      // A new node runs the old version, and would rightly stop in an upgraded cluster.
      return expectServiceOfBareMajority(liveness, { random, mayAddNode: settings.mixesVersions !== true })
    case 'shortTimeouts':
      return expectElectionDespiteShortTimeouts(liveness, random)
    case 'busyApplication':
      return expectLeaderDespiteSlices(liveness, random)
  }
}

function slowerThan(electionTimeoutMs: number): DiskSpeed {
  return { ...HEALTHY_DISK, writeMs: [1.05 * electionTimeoutMs, 1.5 * electionTimeoutMs] }
}

function writeOf(command: Uint8Array): CallerAction<Uint8Array, ChainMachine> {
  return { type: 'propose', commands: [command], asMany: false, input: 'liveness' }
}
