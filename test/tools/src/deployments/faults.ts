// The faults injected into a deployment's processes. Most heal on a timer, while the run continues with other
// operations.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { FaultBudget } from './fault-budget.js'
import { Clone } from './clone.js'
import type { Fleet } from './fleet.js'
import type { Pod } from './pod.js'
import { survivesZone, zonesOf } from './zones.js'

/**
 * How long a fault waits for the fault budget to allow it, and how long a repair may take, as multiples of `aliveMs`.
 */
const TURN = 1
const REPAIRED = 30
/**
 * How long a clone runs, as a multiple of `aliveMs`: long enough to campaign, and to reconnect after a member has given
 * up waiting for the original.
 */
const CLONE_LIFETIME = 2.5

export class DeploymentFaults {
  readonly #fleet: Fleet
  readonly #budget: FaultBudget
  readonly #random: SimulationRandom
  #open = 0

  constructor(fleet: Fleet, faultBudget: FaultBudget, random: SimulationRandom) {
    this.#fleet = fleet
    this.#budget = faultBudget
    this.#random = random
  }

  /** Whether every process that is scheduled to recover has done so. */
  get areOver(): boolean {
    return this.#open === 0
  }

  async kill(): Promise<void> {
    const pod = await this.#victim()
    if (pod === null) return
    this.#fleet.kill(pod)
    if (this.#random.chance(0.6)) this.#later(() => this.#fleet.start(pod))
  }

  async isolate(hindrance: NonNullable<Pod['hindrance']>, chosen?: Pod): Promise<void> {
    const pod = chosen ?? (await this.#victim())
    if (pod === null || (pod === chosen && !this.#budget.mayFail(pod))) return
    this.#fleet.isolate(pod, hindrance)
    this.#later(async () => this.#fleet.isolate(pod, null), pod === chosen ? 2 : 0.5)
  }

  /**
   * Picks a zone that the cluster can lose without losing its quorum, and kills or partitions every process in that
   * zone.
   */
  async loseZone(): Promise<void> {
    const fleet = this.#fleet
    const random = this.#random
    if (!(await fleet.poll(TURN, () => this.areOver && this.#budget.isCalm))) return
    const voters = fleet.running.filter((pod) => fleet.votes(pod))
    const zones = zonesOf(fleet.running).filter((zone) => survivesZone(voters, zone))
    if (zones.length === 0 || voters.length < 3 || fleet.settings.voters === 1) return
    const zone = random.pick(zones)
    const isCut = random.chance(0.3)
    for (const pod of fleet.running.filter(({ tags }) => tags.zone === zone)) {
      if (isCut) fleet.isolate(pod, 'cut')
      else fleet.kill(pod)
      this.#later(async () => (isCut ? fleet.isolate(pod, null) : fleet.start(pod)))
    }
    fleet.cluster.coverage.count('deployments.zoneOutage')
  }

  async loseDisk(): Promise<void> {
    const pod = await this.#victim()
    if (pod === null) return
    this.#fleet.kill(pod)
    this.#fleet.cluster.process(pod.id)?.wipe()
    this.#later(() => this.#fleet.start(pod))
  }

  async damageDisk(): Promise<void> {
    const pod = await this.#victim()
    if (pod === null || pod.tags.votes === 'diskless') return
    this.#fleet.kill(pod)
    this.#fleet.damage(pod)
    this.#later(() => this.#fleet.start(pod))
  }

  /**
   * Starts a clone, and sometimes forces an election. The original is spared meanwhile, because a clone that starts
   * while the original is down is just the member on a new machine.
   */
  async startClone(): Promise<void> {
    const fleet = this.#fleet
    const random = this.#random
    if (!(await fleet.poll(TURN, () => this.areOver && this.#budget.isCalm))) return
    const { id, tags } = random.pick(fleet.running)
    const disk = tags.votes === 'diskless' ? undefined : fleet.cluster.process(id)?.disk
    if (disk?.past.copy === null || random.chance(0.7)) disk?.takeCopy()
    const content = disk?.past.copy ?? null
    if (content === null) return
    const seesOriginal = random.chance(0.5)
    fleet.recordEvent(id, seesOriginal ? 'copied' : 'copied, out of sight')
    const copy = new Clone(fleet, { id, content, seesOriginal, random: random.fork(`copy ${fleet.cluster.nowMs}`) })
    copy.boot()
    await fleet.run(random.between(0, 0.5))
    const leader = fleet.running.find((pod) => pod.id === fleet.cluster.leader?.id && pod.id !== id)
    if (leader !== undefined && random.chance(0.5) && this.#budget.mayFail(leader)) {
      fleet.kill(leader)
      this.#later(() => fleet.start(leader))
    }
    await fleet.run(CLONE_LIFETIME)
    copy.kill()
  }

  /** Takes a copy of each disk, for a later rollback. */
  copyDisks(): void {
    for (const { id } of this.#fleet.running) this.#fleet.cluster.process(id)?.disk.takeCopy()
  }

  /**
   * Rolls a disk back and waits for the repair. Nothing else happens until then, since that would be a second failure.
   */
  async rollBackDisk(): Promise<void> {
    const fleet = this.#fleet
    const { cluster } = fleet
    const pod = await this.#victim(() => this.areOver && this.#budget.isCalm)
    const disk = pod === null || pod.tags.votes === 'diskless' ? undefined : cluster.process(pod.id)?.disk
    if (pod === null || disk === undefined) return
    if (disk.past.copy === null) disk.takeCopy()
    await fleet.run(0.5)
    if (!this.#budget.mayFail(pod)) return
    fleet.kill(pod)
    await fleet.run(0.5)
    cluster.inject({ type: 'putBack', node: pod.id })
    await fleet.start(pod)
    if (await fleet.run(REPAIRED, () => disk.past.forgotten === null)) return
    cluster.invariants.fail('liveness', `no liveness: the old disk of ${pod.id} has not caught up`)
  }

  /**
   * Picks a process to fail, with a bias towards the leader. Returns null if the cluster can't tolerate its failure.
   */
  async #victim(isTime: () => boolean = () => true): Promise<Pod | null> {
    const fleet = this.#fleet
    const free = fleet.running.filter(({ hindrance }) => hindrance === null)
    const leader = free.find(({ id }) => id === fleet.cluster.leader?.id)
    const pod = leader !== undefined && this.#random.chance(0.25) ? leader : this.#random.pick(free)
    return (await fleet.poll(TURN, () => isTime() && this.#budget.mayFail(pod))) ? pod : null
  }

  /**
   * Schedules a recovery for about when the failure is noticed, the vote moves, or the member is removed.
   * @param atLeast - minimum delay, as a multiple of `aliveMs`
   */
  #later(act: () => Promise<void>, atLeast = 0.5): void {
    const { cluster, settings } = this.#fleet
    const silence = Math.max(atLeast, settings.patience)
    this.#open += 1
    cluster.timeline.after((silence + this.#random.between(-0.5, 1)) * settings.aliveMs, () => {
      void act().then(() => (this.#open -= 1))
    })
  }
}
