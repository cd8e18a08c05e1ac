// Operator actions for clusters of up to three processes that can vote. The actions only start, close or kill processes
// and wait for readiness. The `majority-alive` check verifies that the remaining processes can continue after each
// step.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'
import type { Operator } from './operator.js'
import { mayVote, type Pod } from './pod.js'

export class SmallClusters {
  readonly #fleet: Fleet
  readonly #operator: Operator
  readonly #random: SimulationRandom

  constructor(fleet: Fleet, operator: Operator, random: SimulationRandom) {
    this.#fleet = fleet
    this.#operator = operator
    this.#random = random
  }

  async grow(): Promise<void> {
    if (this.#able.length < 3 && (await this.#addOne())) this.#count('grown')
  }

  /** Replaces each process of a cluster of one or two: starts the new one, waits for `ready`, closes the old one. */
  async replace(): Promise<void> {
    const able = this.#able
    if (able.length > 2 || !this.#mayShrink) return
    for (const old of this.#random.shuffle(able)) {
      if (!(await this.#addOne()) || !this.#mayShrink || !(await this.#close(old))) return
    }
    this.#count('replaced')
  }

  /**
   * Starts a replacement for the cluster's only process, and kills the replacement. The old process must keep its
   * majority.
   */
  async failRollout(): Promise<void> {
    const fleet = this.#fleet
    if (this.#able.length !== 1) return
    const pod = await fleet.add('may')
    if (!(await this.#expectReady(pod))) return
    await fleet.run(this.#random.between(0, 1))
    fleet.kill(pod)
    this.#count('failedRollout')
  }

  /** Restarts one of two processes, after adding the second if necessary. */
  async restart(): Promise<void> {
    if (this.#able.length === 1 && !(await this.#addOne())) return
    const fleet = this.#fleet
    const able = this.#able
    const voters = fleet.configuration.members.filter(({ suffrage }) => suffrage === 'voter')
    if (able.length !== 2 || (voters.length > 1 && !fleet.settings.shrinkOnClose) || !this.#mayShrink) return
    const pod = this.#random.pick(able)
    if (!(await this.#close(pod))) return
    await fleet.run(this.#random.pick([0, 0.1, 0.5]))
    await fleet.start(pod)
    if (await this.#expectReady(pod)) this.#count('restarted')
  }

  /**
   * Closes all but one of the processes that can vote. They close with `leave`, unless the run can rely on
   * `shrinkOnClose` to remove their votes.
   */
  async shrink(): Promise<void> {
    const { settings } = this.#fleet
    const able = this.#able
    if (able.length < 2 || able.length > 3 || !this.#mayShrink) return
    // Snapshots don't record that a process has closed, so a node that installs a snapshot treats that process as
    // crashed.
    const leaves = !settings.shrinkOnClose || settings.shape.options.snapshot !== undefined
    for (const pod of this.#random.shuffle(able).slice(1)) {
      await this.#fleet.run(this.#random.pick([0.1, 0.5, 2]))
      if (!(await this.#close(pod, leaves))) return
    }
    this.#count('shrunk')
  }

  get #able(): readonly Pod[] {
    return this.#fleet.running.filter(mayVote)
  }

  /** Whether the cluster may shrink to one voter. It may not if that voter could be a tiebreaker. */
  get #mayShrink(): boolean {
    return this.#able.every(({ tags }) => tags.leadership !== 'avoid')
  }

  async #addOne(): Promise<boolean> {
    return this.#expectReady(await this.#fleet.add('may'))
  }

  async #expectReady(pod: Pod): Promise<boolean> {
    if (await this.#operator.ready([pod])) return true
    this.#fleet.cluster.invariants.fail('liveness', `no liveness: ${pod.id} doesn't become ready in a calm cluster`)
    return false
  }

  #close(pod: Pod, leave = false): Promise<boolean> {
    this.#fleet.close(pod, leave)
    return this.#operator.closed([pod])
  }

  #count(bucket: string): void {
    this.#fleet.cluster.coverage.count(`deployments.small.${bucket}`)
  }
}
