// Checks that a process that joins a cluster of two voters doesn't report ready before it has been promoted to voter. A
// process that joins a single voter is exempt, because it stays a non-voter.
import type { Cluster } from '../../../../dist/cluster/types.js'
import type { Fleet } from './fleet.js'
import { isReady, mayVote } from './pod.js'

export class ReadinessChecker {
  readonly #fleet: Fleet
  /**
   * The processes that are exempt from the check, because since their start they have been a voter, or a non-voter that
   * expected no promotion. Such a process may stay ready when the voters change.
   */
  readonly #entitled = new WeakSet<Cluster>()

  constructor(fleet: Fleet) {
    this.#fleet = fleet
  }

  /** Checks that no process is ready before it has its vote. Called after each event. */
  check(): void {
    const fleet = this.#fleet
    for (const pod of fleet.pods.values()) {
      const { cluster, heardAtMs } = pod
      if (cluster === null || heardAtMs === null || this.#entitled.has(cluster)) continue
      const voters = fleet.configuration.members.filter(({ suffrage }) => suffrage === 'voter').length
      if (!mayVote(pod) || fleet.votes(pod) || voters !== 2 || fleet.settings.voters === 1) {
        this.#entitled.add(cluster)
      } else if (isReady(pod)) {
        fleet.cluster.invariants.fail('ready-has-vote', `${pod.id} is ready without a vote, beside ${voters} voters`)
      }
    }
  }
}
