// One run of the `rollouts` profile: a release that changes `apply` without a new version is rolled out and back, among
// crashes and partitions, while clients use every member. Then the faults end, and the rollback must have ended the
// outage. Last, `additions.ts` adds members. `rollout-checker.ts` has the checks that apply all along.
import type { NodeId } from '../../../../dist/core/types.js'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { HEALTHY_LINKS } from '../../../../dist/testing/world/link-faults.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { addMembers } from './additions.js'
import type { Release } from './releases.js'
import type { RolloutCluster } from './rollout-checker.js'
import { type Process, RolloutFleet } from './rollout-fleet.js'
import { drawRolloutSettings, type Manner, type RolloutSettings, UNIT_MS } from './rollout-settings.js'

/** Time limits, in election timeouts: of a clean stop, and of `ready()` in a rollout. */
const STOP = 6
const READY = 15

/** Runs one seed, and returns the cluster with the checkers' findings. */
export async function runRollouts(seed: bigint, options: LayerRunOptions): Promise<RolloutCluster> {
  const random = new SimulationRandom(seed)
  const run = new RolloutRun(random, options)
  await run.rollOutAndBack()
  const members = await run.expectRecovery()
  if (members.length > 0) await addMembers(run.fleet, members, random.fork('additions'))
  return run.fleet.cluster
}

class RolloutRun {
  readonly fleet: RolloutFleet
  readonly #settings: RolloutSettings
  readonly #random: SimulationRandom
  /** The processes that the deployment keeps down. */
  readonly #held = new Set<NodeId>()
  #upgradeCount = 0
  #isOver = false

  constructor(random: SimulationRandom, options: LayerRunOptions) {
    this.#settings = drawRolloutSettings(random.fork('settings'))
    this.#random = random.fork('operator')
    this.fleet = new RolloutFleet(this.#settings, random, options)
  }

  async rollOutAndBack(): Promise<void> {
    const { fleet } = this
    const { cluster, checker } = fleet
    const { links, callIntervalMs, faultIntervalMs, rollout, rollback } = this.#settings
    const random = this.#random
    cluster.startAll()
    await cluster.untilBootstrapped()
    cluster.setLinks(links)
    if (links !== HEALTHY_LINKS) checker.disturbedAtMs = Number.POSITIVE_INFINITY
    this.#repeat('clients', callIntervalMs, (own) => this.#use(own))
    // Some runs last until the first periodic comparison.
    await fleet.run(random.pick([3, 3, 24]))
    if (faultIntervalMs !== null) this.#repeat('faults', faultIntervalMs, (own) => this.#injectFault(own))
    if (rollout !== 'waiting') this.#repeat('supervisor', 2 * UNIT_MS, () => this.#restartFailed())
    await this.#deploy('changed', rollout, cluster.processes)
    await fleet.run(random.pick([1, 8, 25]))
    const upgraded = cluster.processes.filter(({ id }) => fleet.releases.get(id) === 'changed')
    await this.#deploy('original', rollback, upgraded)
    this.#isOver = true
  }

  /**
   * Ends the faults. Every member that can rebuild the acknowledged state must then serve it. Returns those members, or
   * none if the run is over.
   */
  async expectRecovery(): Promise<readonly Process[]> {
    const { fleet } = this
    const { cluster, checker } = fleet
    if (fleet.hasEnded) return []
    cluster.inject({ type: 'heal' })
    cluster.setLinks(HEALTHY_LINKS)
    const holders = cluster.processes.filter(({ id }) => checker.holders.includes(id))
    const lost = cluster.processes.filter((process) => !holders.includes(process))
    const voters = cluster.processes.slice(0, this.#settings.shape.voters)
    if (lost.length > 0) checker.excuse('changedSnapshot')
    if (2 * voters.filter((process) => holders.includes(process)).length <= voters.length) return []
    for (const process of lost) process.crash()
    // This starts only those that have crashed or stopped.
    for (const { id } of holders) cluster.inject({ type: 'restart', node: id })
    for (const { id } of lost) await this.#expect(`${id} can't be removed`, () => this.#remove(id))
    for (const process of holders) {
      await this.#expect(`${process.id} takes no write`, () => fleet.use(process, { cents: 1, isAffected: true }))
      await this.#expect(`${process.id} serves no read`, () => fleet.use(process, 'linearizable'))
      if (fleet.hasEnded) return []
      if (process.current?.stateMachine.state.changedAt !== 0) {
        cluster.invariants.fail('rollback-repairs', `${process.id} lacks the acknowledged state after the rollback`)
      }
    }
    checker.witness('recovered')
    return holders
  }

  #expect(problem: string, call: () => Promise<boolean>): Promise<void> {
    return this.fleet.expect('rollback-repairs', `after the rollback, ${problem}`, call)
  }

  #remove(id: NodeId): Promise<boolean> {
    const { leader } = this.fleet.cluster
    return leader === null ? Promise.resolve(false) : this.fleet.call(leader, (node) => node.removeMember(id))
  }

  async #deploy(release: Release, manner: Manner, processes: readonly Process[]): Promise<void> {
    const { fleet } = this
    for (const batch of batchesOf(this.#random.shuffle(processes), manner)) {
      if (fleet.hasEnded) return
      await this.#stop(batch)
      await fleet.run(this.#random.pick([0.1, 0.1, 3]))
      for (const process of batch) this.#start(process, release)
      if (manner !== 'waiting') await fleet.run(this.#random.pick([0.2, 2, 5]))
      else if (!(await this.#areReady(batch))) return fleet.checker.witness('halted')
      if (release === 'changed') this.#upgradeCount += batch.length
      if (manner === 'waiting') await fleet.run(this.#random.pick([0, 2]))
    }
  }

  async #stop(processes: readonly Process[]): Promise<void> {
    for (const process of processes) {
      this.#held.add(process.id)
      if (!process.isUp || this.#random.chance(this.#settings.killRatio)) process.crash()
      else this.fleet.stop(process, (STOP - 1) * UNIT_MS)
    }
    await this.fleet.run(STOP, () => processes.every(({ state }) => state === 'down'))
    for (const process of processes) process.crash()
  }

  #start(process: Process, release: Release): void {
    this.fleet.releases.set(process.id, release)
    this.#held.delete(process.id)
    process.start()
  }

  async #areReady(processes: readonly Process[]): Promise<boolean> {
    const { fleet } = this
    await fleet.run(READY, () => processes.every(({ state }) => state !== 'starting'))
    const calls = processes.map((each) => fleet.call(each, (node) => node.ready({ timeoutMs: READY * UNIT_MS })))
    return fleet.succeeds(
      READY,
      Promise.all(calls).then((outcomes) => outcomes.every(Boolean)),
    )
  }

  /** Calls `act` at random intervals until the rollback is complete. */
  #repeat(name: string, intervalMs: number, act: (random: SimulationRandom) => void): void {
    this.fleet.repeat({ random: this.#random.fork(name), intervalMs, isOver: () => this.#isOver }, act)
  }

  #use(random: SimulationRandom): void {
    const { affectedAfter, affectedRatio } = this.#settings
    const isAffected = this.#upgradeCount >= affectedAfter && random.chance(affectedRatio)
    const deposit = { cents: random.integer(1, 1_000), isAffected }
    const action = random.pick([deposit, deposit, deposit, 'linearizable', 'lease'] as const)
    void this.fleet.use(random.pick(this.fleet.cluster.processes), action)
  }

  #restartFailed(): void {
    const { cluster } = this.fleet
    for (const { id, state } of cluster.processes) {
      if (state === 'failed' && !this.#held.has(id)) cluster.inject({ type: 'restart', node: id })
    }
  }

  #injectFault(random: SimulationRandom): void {
    this.fleet.injectFault(random, this.fleet.cluster.ids, (id) => !this.#isOver && !this.#held.has(id))
  }
}

function batchesOf(processes: readonly Process[], manner: Manner): readonly (readonly Process[])[] {
  const majority = Math.floor(processes.length / 2) + 1
  if (manner === 'batched') return [processes.slice(0, majority), processes.slice(majority)]
  return manner === 'together' ? [processes] : processes.map((process) => [process])
}
