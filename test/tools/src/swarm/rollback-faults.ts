// Rolls disks back to an earlier state in some runs of every profile, in addition to the run's other faults (H131). It
// uses its own random stream, so the other runs are unaffected.
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultKind } from '../../../../dist/testing/cluster/fault-plan.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'

/** Fraction of runs with disk rollbacks. */
const ROLLBACK_RATIO = 0.4

/**
 * Fraction of rollbacks during which the leader is partitioned, so that the rolled-back node takes part in an election.
 */
const LEADERLESS_RATIO = 0.4

interface FaultTarget {
  readonly ids: readonly NodeId[]
  readonly leader: { readonly id: NodeId } | null
  readonly timeline: Timeline
  inject(fault: FaultKind): void
}

export class RollbackFaults {
  readonly #cluster: FaultTarget
  readonly #random: SimulationRandom
  /** The election timeout, in ms. */
  readonly #unitMs: number
  #isEnded = false

  constructor(cluster: FaultTarget, unitMs: number, random: SimulationRandom) {
    this.#cluster = cluster
    this.#unitMs = unitMs
    this.#random = random
  }

  begin(): void {
    if (this.#random.chance(ROLLBACK_RATIO)) this.#later(2, () => this.#choose())
  }

  end(): void {
    this.#isEnded = true
  }

  /**
   * Picks a node to roll back. The disk copy may be old, or so recent that responses from the lost period are still in
   * flight.
   */
  #choose(): void {
    const node = this.#random.pick(this.#cluster.ids)
    if (this.#random.chance(0.8)) this.#cluster.inject({ type: 'copyDisk', node })
    this.#later(this.#random.pick([0.5, 2, 6]), () => {
      this.#rollBack(node)
      this.#later(3, () => this.#choose())
    })
  }

  #rollBack(node: NodeId): void {
    const cluster = this.#cluster
    const leader = cluster.leader?.id
    cluster.inject({ type: 'putBack', node })
    this.#later(this.#random.pick([0.05, 1]), () => cluster.inject({ type: 'restart', node }))
    if (leader === undefined || leader === node || !this.#random.chance(LEADERLESS_RATIO)) return
    cluster.inject({ type: 'partition', groups: [[leader], cluster.ids.filter((id) => id !== leader)] })
    this.#later(6, () => cluster.inject({ type: 'heal' }))
  }

  /** Schedules `act` at a random time within `timeouts` election timeouts. */
  #later(timeouts: number, act: () => void): void {
    this.#cluster.timeline.after(this.#random.between(0, timeouts * this.#unitMs), () => {
      if (!this.#isEnded) act()
    })
  }
}
