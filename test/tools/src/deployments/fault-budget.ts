// What a careful operator may do now: no more harm than `health()` says that the cluster tolerates, minus the harm that
// it can't know about yet.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { isQuorumOf } from '../../../../dist/testing/checkers/configuration-checker.js'
import type { Fleet } from './fleet.js'
import { isReady, mayVote, type Pod } from './pod.js'

export class FaultBudget {
  readonly #fleet: Fleet
  readonly #random: SimulationRandom

  constructor(fleet: Fleet, random: SimulationRandom) {
    this.#fleet = fleet
    this.#random = random
  }

  /** Nothing is cut off, paused or on its way out, and every voter is there. */
  get isCalm(): boolean {
    const fleet = this.#fleet
    const isWell = (pod: Pod): boolean =>
      pod.state === 'down' ? !fleet.votes(pod) && !this.#isFresh(pod) : this.#serves(pod)
    return !this.#isChanging && [...fleet.pods.values()].every(isWell)
  }

  /** How many more voters may fail, according to a randomly picked process. */
  bears(): number {
    const fleet = this.#fleet
    const { newest } = fleet.cluster.invariants.configurations
    const knowsVoters = ({ id }: Pod): boolean =>
      fleet.cluster.process(id)?.current?.witness.configuration?.index === newest?.index
    const asked = fleet.running.filter((pod) => this.#serves(pod) && knowsVoters(pod))
    const health = asked.length === 0 ? undefined : this.#random.pick(asked).cluster?.health()
    if (health === undefined) return -1
    const unnoticed = [...fleet.pods.values()].filter((pod) => {
      const isLost = !fleet.isSound(pod) || pod.state === 'closing'
      return isLost && (fleet.votes(pod) ? !health.missing.includes(pod.id) : this.#isFresh(pod))
    })
    return health.bears - unnoticed.length
  }

  /** A spare counts as a voter: it may be given a vote at this very moment. */
  mayHarm(pod: Pod): boolean {
    if (!mayVote(pod)) return true
    const fleet = this.#fleet
    const isLeft = (id: string): boolean => {
      const other = fleet.pods.get(id)
      return other !== undefined && other !== pod && other.state === 'running' && fleet.isSound(other)
    }
    // While votes move, the old voters and the new ones need a majority each, and `health()` only reports on the new
    // ones.
    const inForce = [fleet.configuration, fleet.cluster.leader?.current?.witness.configuration?.configuration]
    return this.bears() >= 1 && inForce.every((each) => each === undefined || isQuorumOf(each, isLeft))
  }

  /** Spares that are ready take the votes of those that close. */
  mayClose(pods: readonly Pod[]): boolean {
    const fleet = this.#fleet
    if (!pods.every((pod) => pod.cluster !== null && pod.hindrance === null)) return false
    if (!pods.some(mayVote)) return true
    if (this.#isChanging) return false
    const bears = this.bears()
    return bears >= 0 && pods.filter((pod) => fleet.votes(pod)).length <= bears + this.sparesBeside(pods)
  }

  /** How many votes of these processes others must take if they close now. None while a voter is missing, or a failure may be unnoticed. */
  sparesBeside(pods: readonly Pod[]): number {
    const fleet = this.#fleet
    const isKnown = (pod: Pod): boolean => this.#serves(pod) || (!fleet.votes(pod) && !this.#isFresh(pod))
    if (this.#isChanging || ![...fleet.pods.values()].every(isKnown)) return 0
    const others = fleet.running.filter((pod) => mayVote(pod) && !fleet.votes(pod) && !pods.includes(pod))
    return others.filter((pod) => this.#serves(pod) && isReady(pod)).length
  }

  get #isChanging(): boolean {
    return this.#fleet.cluster.leader?.current?.witness.isChanging ?? true
  }

  #serves(pod: Pod): boolean {
    return pod.state === 'running' && pod.heardAtMs !== null && this.#fleet.isSound(pod)
  }

  /** It failed silently, so recently that the leader may still give it a vote. */
  #isFresh(pod: Pod): boolean {
    const { cluster, settings } = this.#fleet
    return mayVote(pod) && pod.byeIndex === null && cluster.nowMs - pod.changedAtMs < settings.aliveMs
  }
}
