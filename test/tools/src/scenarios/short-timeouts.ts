// Scenario: the links are long, and a minority of the voters has election timeouts around or below the round trip. Those
// voters campaign all the time, and may never win. The others are a quorum, so they must get a leader and serve.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'
import { HEALTHY_LINKS } from '../../../../dist/testing/world/link-faults.js'
import { idsWith, restartLeader, setTimings } from './members.js'

/** Targets for links on which an election takes almost an election timeout, and votes are often split. */
const LONG_LINK_TARGETS = { timeouts: 30, callsPerNode: 1, callTimeouts: 4, maxLeaderChanges: 6 }

/** Runs the scenario. All faults must be healed first. Does nothing if the quorum needs every voter. */
export async function expectElectionDespiteShortTimeouts<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  random: SimulationRandom,
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  // Ties between candidates are broken by id, so the smallest ids matter most.
  const voters = random.chance(0.6) ? idsWith(cluster, 'voter') : random.shuffle(idsWith(cluster, 'voter'))
  const hastyIds = voters.slice(0, voters.length >= 5 ? random.integer(1, 2) : 1)
  const nodes = cluster.soundIds.filter((id) => !hastyIds.includes(id))
  if (!canMakeProgress(cluster, nodes)) return
  // A node that lags would take a long round trip for each range of entries.
  await expectLiveness(options)
  const roundTripMs = random.between(0.2, 0.4) * electionTimeoutMs
  cluster.setLinks({ ...HEALTHY_LINKS, latencyMs: [0.45 * roundTripMs, 0.55 * roundTripMs] })
  await restartLeader(cluster, electionTimeoutMs)
  for (const id of nodes) setTimings(cluster, id, electionTimeoutMs)
  for (const id of hastyIds) {
    const roundTrips = random.chance(0.5) ? random.between(0.25, 0.5) : random.between(0.5, 1.5)
    if (roundTrips < 1) cluster.coverage.count('point.timeoutBelowRoundTrip')
    setTimings(cluster, id, roundTrips * roundTripMs)
  }
  await expectLiveness({ ...options, nodes, pace: LONG_LINK_TARGETS })
  for (const id of hastyIds) setTimings(cluster, id, electionTimeoutMs)
  healAll(cluster)
  await expectLiveness(options)
}
