// Checks that each write is on enough disks for the cluster size that the operator asked for. The size of the current
// configuration would hide bugs: a cluster that wrongly shrank to one voter still has every write on a majority of its
// voters.
import type { Configuration, LogIndex } from '../../../../dist/core/types.js'
import type { Fleet } from './fleet.js'
import { hasResigned, type Pod } from './pod.js'

export class DurabilityChecker {
  readonly #fleet: Fleet
  /**
   * The number of voters that the operator relies on. It grows with the cluster, and falls only when the operator
   * allows a shrink.
   */
  #size = 1
  /**
   * The configuration at the previous check, kept because a voter may lose its disk and be removed between two checks.
   */
  #previous: Configuration | null = null

  constructor(fleet: Fleet) {
    this.#fleet = fleet
  }

  /**
   * Checks that enough disks hold the entry. Called when the first node applies the entry, because a client can't get a
   * confirmation any earlier.
   */
  check(index: LogIndex): void {
    const { cluster, pods } = this.#fleet
    const { invariants } = cluster
    this.#updateSize()
    const term = invariants.committed.at(index)?.entry.term
    // A disk that was lost after it stored the entry still counts as a copy: the operator expects to survive that loss.
    const holds = ({ id, tags }: Pod): boolean =>
      tags.votes !== 'diskless' &&
      cluster.process(id)?.disk.past.stores.some((store) => invariants.durableTerm(store, index) === term) === true
    const holders = [...pods.values()].filter(holds).map(({ id }) => id)
    if (holders.length > this.#size / 2) return
    const problem = `entry ${index} is confirmed and only on ${holders.join()}, but the operator asked for ${this.#size} voters`
    invariants.fail('copies-as-asked', problem)
  }

  #updateSize(): void {
    const fleet = this.#fleet
    const voters = [...fleet.pods.values()].filter((pod) => fleet.votes(pod))
    // A voter that lost its disk is removed before it is replaced. That may lower the expected cluster size, but never
    // so far that one copy of a write would be enough.
    const isReleased = (pod: Pod): boolean =>
      pod.leaves || hasResigned(pod, fleet.settings) || (this.#size > 3 && !fleet.hasStore(pod))
    const kept = voters.filter((pod) => !isReleased(pod)).length
    const previous = this.#previous ?? fleet.configuration
    const wasWiped = (pod: Pod): boolean => !fleet.hasStore(pod, previous)
    this.#previous = fleet.configuration
    if (this.#size > 3 && [...fleet.pods.values()].some(wasWiped)) this.#size = Math.max(3, Math.min(this.#size, kept))
    if (kept < voters.length) this.#size = Math.min(this.#size, kept)
    else if (fleet.cluster.leader?.current?.observer.isChanging === false) this.#size = Math.max(this.#size, kept)
    this.#size = Math.min(this.#size, fleet.requestedVoters)
  }
}
