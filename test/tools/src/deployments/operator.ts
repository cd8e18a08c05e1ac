// Deliberate operations on a cluster: deployments, restarts, scaling and full shutdowns. An operation that the fault
// budget doesn't allow soon is skipped.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultBudget } from './fault-budget.js'
import type { Fleet } from './fleet.js'
import { isReady, mayVote, type Pod } from './pod.js'
import { GONE, MAX_PROCESSES } from './settings.js'
import type { VotesChecker } from './votes-checker.js'

/**
 * Timeouts as multiples of `aliveMs`: for a step to be allowed, for a process to become ready, and for one to close.
 */
const TURN = 1
const READY = 6
const CLOSED = 20

export class Operator {
  readonly #fleet: Fleet
  readonly #budget: FaultBudget
  readonly #checker: VotesChecker
  readonly #random: SimulationRandom

  constructor(fleet: Fleet, parts: { allowance: FaultBudget; checker: VotesChecker; random: SimulationRandom }) {
    this.#fleet = fleet
    this.#budget = parts.allowance
    this.#checker = parts.checker
    this.#random = parts.random
  }

  /**
   * Replaces each process in turn. A rollout that begins in a healthy cluster relies only on the new process's
   * readiness.
   */
  async roll(order: 'oneMore' | 'oneLess' | 'restartEach'): Promise<void> {
    const fleet = this.#fleet
    const isBlind = this.#budget.isCalm && this.#budget.faultTolerance() >= 1
    for (const old of this.#random.shuffle(fleet.running)) {
      if (order === 'oneMore' && !(await this.addLike([old]))) return
      if (!(await this.#close([old], isBlind))) return
      if (order === 'oneLess' && !(await this.addLike([old]))) return
      if (order !== 'restartEach') continue
      await fleet.run(this.#random.pick([0, 0.1, 0.5]))
      await fleet.start(old)
      if (!(await this.ready([old]))) return
    }
    fleet.cluster.coverage.count('deployments.done')
  }

  /** Starts all new processes, and then closes the old ones. */
  async replace(order: 'newFirst' | 'allAtOnce'): Promise<void> {
    const { running, cluster } = this.#fleet
    const old = this.#random.shuffle(running).slice(0, MAX_PROCESSES - running.length)
    if (old.length === 0 || !(await this.addLike(old))) return
    for (const some of order === 'allAtOnce' ? [old] : old.map((pod) => [pod])) if (!(await this.#close(some))) return
    cluster.coverage.count('deployments.done')
  }

  /** Simulates an aborted rollout: closes the new processes just as they join. */
  async abortRollout(): Promise<void> {
    const fleet = this.#fleet
    const random = this.#random
    if (!(await this.#isSound())) return
    const added = await this.#add(random.integer(1, 3))
    const isThere = random.chance(0.8)
      ? ({ heardAtMs }: Pod) => heardAtMs !== null
      : ({ cluster }: Pod) => cluster !== null
    if (!(await fleet.run(READY, () => added.every(isThere)))) return
    await fleet.run(random.between(0, random.pick([0, 0.003, 0.03])))
    await this.#close(added, true)
  }

  /** Simulates a rollout in which the newest process hangs and the rollout continues without it. */
  async rollPast(hang: (pod: Pod) => Promise<void>): Promise<void> {
    const fleet = this.#fleet
    const old = this.#random.pick(fleet.running)
    const added = await this.#add(2)
    if (!(await this.ready(added))) return
    const youngest = fleet.configuration.members.toSorted((one, other) => (other.addedAt ?? 0) - (one.addedAt ?? 0))[0]
    for (const pod of added) if (pod.id === youngest?.id) await hang(pod)
    await fleet.run(1)
    await this.#close([old])
  }

  async scaleUp(count: number = this.#random.integer(1, 3)): Promise<void> {
    const added = await this.#add(count)
    if (this.#random.chance(0.7)) await this.ready(added)
  }

  /** Closes a random set of processes concurrently, limited by the fault budget. */
  async scaleDown(): Promise<void> {
    const { running } = this.#fleet
    const some = this.#random.shuffle(running).slice(0, this.#random.integer(1, running.length))
    while (some.length > 1 && !this.#budget.mayClose(some)) some.pop()
    await this.#close(some)
  }

  /** Makes a process leave. In a healthy cluster, the process itself must refuse if leaving isn't safe. */
  async leave(): Promise<void> {
    const fleet = this.#fleet
    const pod = this.#random.pick(fleet.running)
    if (!(await fleet.poll(TURN, () => this.#budget.isCalm || this.#budget.mayClose([pod])))) return
    fleet.close(pod, true)
    await this.closed([pod])
  }

  /**
   * Shuts down all processes one by one and restarts all but one. The cluster must recover without the missing process,
   * unless `shrinkOnClose` left that process as the only voter. The `shrink-is-due` check verifies that exception.
   */
  async outage(): Promise<void> {
    const fleet = this.#fleet
    const random = this.#random
    if (!(await this.#isSound())) return
    const all = random.shuffle(fleet.running)
    const isOrderly = random.chance(0.6)
    this.#checker.isExcused = true
    for (const pod of all) {
      if (isOrderly) fleet.close(pod)
      else fleet.kill(pod)
      await this.closed([pod])
      await fleet.run(pod === all[0] && random.chance(0.5) ? GONE + 0.5 : random.between(0, 0.2))
    }
    const voters = all.filter((pod) => fleet.votes(pod))
    const lost = random.pick(all.filter((pod) => voters.length >= 3 || !voters.includes(pod)))
    for (const pod of random.shuffle(all)) if (pod !== lost) await fleet.start(pod)
    this.#checker.isExcused = false
    fleet.changes += 1
    fleet.cluster.coverage.count('deployments.outage')
  }

  /**
   * Kills or closes as many voters as the quorum allows, and much later closes one more, as a reboot would. A voter
   * that kept running then loses its disk. No confirmed write may be lost.
   */
  async restartInOutage(): Promise<void> {
    const fleet = this.#fleet
    const random = this.#random
    if (!(await this.#isSound())) return
    const voters = random.shuffle(fleet.running.filter((pod) => fleet.votes(pod)))
    const [rebooted, wiped, ...others] = voters
    if (rebooted === undefined || wiped === undefined || voters.length < fleet.running.filter(mayVote).length) return
    const absent = others.slice(0, Math.floor((voters.length - 1) / 2))
    this.#checker.isExcused = true
    // With `shrinkOnClose`, kill the voters instead of closing them. Closing them would allow the cluster to shrink
    // until writes are stored on only one disk.
    const areClosed = !fleet.settings.shrinkOnClose && random.fork('maintenance').chance(0.4)
    for (const pod of absent) {
      if (areClosed) fleet.close(pod)
      else fleet.kill(pod)
    }
    await this.closed(absent)
    await fleet.run(Math.max(GONE, fleet.settings.patience) + random.between(0, 2))
    fleet.close(rebooted)
    await this.closed([rebooted])
    await fleet.run(1)
    fleet.kill(wiped)
    fleet.cluster.process(wiped.id)?.wipe()
    for (const pod of random.shuffle([rebooted, wiped, ...absent])) await fleet.start(pod)
    this.#checker.isExcused = false
    fleet.changes += 1
    fleet.cluster.coverage.count('deployments.restartInOutage')
  }

  /** Restarts one of three voters with a mistaken `voters: 1`, lets it lead, and then corrects the mistake. */
  async misconfigure(): Promise<void> {
    const fleet = this.#fleet
    if (!(await this.#isSound())) return
    const able = fleet.running.filter(mayVote)
    if (able.length !== 3 || fleet.settings.voters === 1) return
    const pod = this.#random.pick(able)
    for (const voters of [1, undefined]) {
      if (!(await this.#close([pod]))) return
      pod.mistakenVoters = voters
      await fleet.start(pod)
      if (!(await this.ready([pod]))) return
      fleet.cluster.inject({ type: 'transfer', node: 'leader', to: pod.id })
      await fleet.run(1)
    }
    fleet.cluster.coverage.count('deployments.misconfigured')
  }

  #isSound(): Promise<boolean> {
    return this.#fleet.poll(TURN, () => this.#budget.isCalm && this.#budget.faultTolerance() >= 1)
  }

  async #add(count: number): Promise<readonly Pod[]> {
    const fleet = this.#fleet
    const added: Pod[] = []
    while (added.length < count && fleet.running.length < MAX_PROCESSES) added.push(await fleet.add())
    return added
  }

  /** Starts a new process for each old one, and returns whether all became ready. */
  async addLike(old: readonly Pod[]): Promise<boolean> {
    const fleet = this.#fleet
    if (fleet.running.length + old.length > MAX_PROCESSES) return false
    const added: Pod[] = []
    for (const { tags } of old) added.push(await fleet.add(tags.votes))
    return this.ready(added)
  }

  ready(pods: readonly Pod[]): Promise<boolean> {
    return this.#fleet.poll(READY, () => pods.every(isReady))
  }

  async #close(pods: readonly Pod[], isBlind = false): Promise<boolean> {
    const fleet = this.#fleet
    if (!isBlind && !(await fleet.poll(TURN, () => this.#budget.mayClose(pods)))) return false
    if (pods.length > 1 && pods.some(mayVote)) fleet.cluster.coverage.count('deployments.closedAtOnce')
    const voting = (): readonly Pod[] => pods.filter((pod) => fleet.votes(pod))
    const spares = this.#budget.sparesBeside(pods)
    const mayKeep = spares === 0 ? pods.length : Math.max(0, voting().length - spares)
    const countVoters = (): number => fleet.running.filter((pod) => !pods.includes(pod) && fleet.votes(pod)).length
    const votersBefore = countVoters()
    for (const pod of pods) fleet.close(pod)
    if (!(await this.closed(pods))) return false
    if (voting().length <= mayKeep) return true
    // If the cluster was still growing, it may have promoted all its non-voters, leaving none to take over the vote of
    // a closing voter.
    if (countVoters() - votersBefore >= spares) return true
    const kept = voting().map(({ id }) => id)
    fleet.cluster.invariants.fail(
      'vote-handed-over',
      `${kept.join()} closed with a vote, beside ${spares} spares that were ready`,
    )
    return false
  }

  /** Waits until these processes have exited, and returns whether the run can continue. */
  async closed(pods: readonly Pod[]): Promise<boolean> {
    const fleet = this.#fleet
    const isClosing = ({ state }: Pod): boolean => state === 'closing'
    const isOver = (pod: Pod): boolean => !isClosing(pod) && fleet.cluster.process(pod.id)?.state !== 'stopping'
    if (await fleet.run(CLOSED, () => pods.every(isOver))) return !fleet.hasFailed
    const ids = pods.filter(isClosing).map(({ id }) => id)
    fleet.cluster.invariants.fail('stop', `close() of ${ids.join(',')} did not end within ${CLOSED} times aliveMs`)
    return false
  }
}
