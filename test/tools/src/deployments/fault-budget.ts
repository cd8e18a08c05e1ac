// Decides which faults a careful operator may cause right now: no more than `health()` reports as tolerable, minus the
// failures that it can't have noticed yet.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { isQuorumOf } from '../../../../dist/testing/checkers/configuration-checker.js'
import type { Fleet } from './fleet.js'
import { isHung, isReady, mayVote, type Pod } from './pod.js'

export class FaultBudget {
  readonly #fleet: Fleet
  readonly #random: SimulationRandom

  constructor(fleet: Fleet, random: SimulationRandom) {
    this.#fleet = fleet
    this.#random = random
  }

  /** Whether no process is partitioned, paused or closing, and every voter is up. */
  get isCalm(): boolean {
    const fleet = this.#fleet
    const isWell = (pod: Pod): boolean =>
      pod.state === 'down' ? !fleet.votes(pod) && !this.#failedRecently(pod) : this.#serves(pod)
    return !this.#isChanging && [...fleet.pods.values()].every(isWell)
  }

  /** How many more voters may fail, according to a randomly picked process. */
  faultTolerance(): number {
    const fleet = this.#fleet
    const { newest } = fleet.cluster.invariants.configurations
    const knowsVoters = ({ id }: Pod): boolean =>
      fleet.cluster.process(id)?.current?.observer.configuration?.index === newest?.index
    const asked = fleet.running.filter((pod) => this.#serves(pod) && knowsVoters(pod))
    const health = asked.length === 0 ? undefined : this.#random.pick(asked).cluster?.health()
    if (health === undefined) return -1
    const unnoticed = [...fleet.pods.values()].filter((pod) => {
      const isLost = !fleet.isSound(pod) || pod.state === 'closing'
      return isLost && (fleet.votes(pod) ? !health.missing.includes(pod.id) : this.#failedRecently(pod))
    })
    return health.faultTolerance - unnoticed.length
  }

  /**
   * Returns whether a fault may hit this process. A spare counts as a voter, because it may be promoted at any moment.
   */
  mayFail(pod: Pod): boolean {
    if (!mayVote(pod)) return true
    const fleet = this.#fleet
    const isLeft = (id: string): boolean => {
      const other = fleet.pods.get(id)
      return other !== undefined && other !== pod && other.state === 'running' && fleet.isSound(other)
    }
    // During joint consensus both the old and the new voters need a quorum, but `health()` reports only on the new
    // ones.
    const inForce = [fleet.configuration, fleet.cluster.leader?.current?.observer.configuration?.configuration]
    return this.faultTolerance() >= 1 && inForce.every((each) => each === undefined || isQuorumOf(each, isLeft))
  }

  /** Returns whether these processes may close. Ready spares take over their votes. */
  mayClose(pods: readonly Pod[]): boolean {
    const fleet = this.#fleet
    if (!pods.every((pod) => pod.cluster !== null && pod.hindrance === null)) return false
    if (!pods.some(mayVote)) return true
    if (this.#isChanging) return false
    const faultTolerance = this.faultTolerance()
    return (
      faultTolerance >= 0 && pods.filter((pod) => fleet.votes(pod)).length <= faultTolerance + this.sparesBeside(pods)
    )
  }

  /**
   * Returns how many of these processes' votes spares must take over if they close now. Returns 0 while a voter is
   * missing or a failure may be undetected.
   */
  sparesBeside(pods: readonly Pod[]): number {
    const fleet = this.#fleet
    const isKnown = (pod: Pod): boolean => this.#serves(pod) || (!fleet.votes(pod) && !this.#failedRecently(pod))
    if (this.#isChanging || ![...fleet.pods.values()].every(isKnown)) return 0
    const others = fleet.running.filter((pod) => mayVote(pod) && !fleet.votes(pod) && !pods.includes(pod))
    // A sole voter doesn't hand its vote to a tiebreaker (a member with `leadership: 'avoid'`).
    const isSole = fleet.running.filter((pod) => fleet.votes(pod)).length === 1 && fleet.settings.voters !== 1
    const mayTakeOver = ({ tags }: Pod): boolean => !isSole || tags.leadership !== 'avoid'
    return others.filter((pod) => this.#serves(pod) && isReady(pod) && mayTakeOver(pod)).length
  }

  get #isChanging(): boolean {
    return this.#fleet.cluster.leader?.current?.observer.isChanging ?? true
  }

  #serves(pod: Pod): boolean {
    return pod.state === 'running' && pod.heardAtMs !== null && this.#fleet.isSound(pod)
  }

  /** Returns whether the process failed silently, so recently that the leader may still promote it. */
  #failedRecently(pod: Pod): boolean {
    const { cluster, settings } = this.#fleet
    const isRecent = isHung(pod) || cluster.nowMs - pod.changedAtMs < settings.aliveMs
    return mayVote(pod) && pod.byeIndex === null && isRecent
  }
}
