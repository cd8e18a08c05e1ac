// Injects faults into a process that holds a lock, role or job: its responses are delayed, its clock runs slow while
// the others run fast, and it is then partitioned until other processes have taken over. In some runs it is also paused
// for that long. This combination rarely occurs by chance. In a few runs, all nodes but one restart with their clocks
// ahead instead, and one of them may become leader; that must not release any jobs.
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { ExclusionChecker } from './exclusion-checker.js'
import type { LayerCluster } from './recovery.js'

interface HolderFaultsOptions {
  readonly cluster: LayerCluster
  readonly held: Pick<ExclusionChecker, 'holders'>
  readonly random: SimulationRandom
  readonly aliveMs: number
}

export class HolderFaults {
  readonly #options: HolderFaultsOptions
  readonly #pauses: boolean
  readonly #startsAhead: boolean
  #aheadMs = 0
  #isEnded = false

  constructor(options: HolderFaultsOptions) {
    this.#options = options
    this.#pauses = options.random.fork('pauses').chance(0.2)
    this.#startsAhead = options.random.fork('starts ahead').chance(0.1)
  }

  begin(): void {
    const { random, aliveMs } = this.#options
    this.#later(random.between(aliveMs / 2, 3 * aliveMs), () => {
      if (this.#startsAhead) this.#startAhead()
      else this.#strike()
      this.begin()
    })
  }

  end(): void {
    this.#isEnded = true
  }

  #strike(): void {
    const { cluster, held, random, aliveMs } = this.#options
    const holders = held.holders
    if (holders.length === 0) return
    const holder = random.pick(holders)
    const others = cluster.ids.filter((id) => id !== holder)
    if (random.chance(0.7)) this.#slewApart(holder, others)
    const lateMs = random.chance(0.5) ? random.between(0.2, 0.7) * aliveMs : 0
    if (lateMs > 0) this.#holdBack(holder, others, lateMs)
    // Partition the holder shortly after the delayed responses arrive.
    this.#later(lateMs + aliveMs * random.between(0.02, 0.15), () => {
      cluster.inject({ type: 'partition', groups: [[holder], others] })
      const forMs = aliveMs * random.between(0.5, 2.5)
      if (this.#pauses) cluster.inject({ type: 'pause', node: holder, forMs })
      this.#later(forMs, () => cluster.inject({ type: 'heal' }))
    })
  }

  /**
   * Restarts all nodes but one with their wall clocks ahead. The survivor is partitioned first, so that its log is too
   * short for it to become leader.
   */
  #startAhead(): void {
    const { cluster, random, aliveMs } = this.#options
    const survivor = random.shuffle(cluster.ids).find((id) => id !== cluster.leader?.id)
    if (survivor === undefined) return
    const others = cluster.ids.filter((id) => id !== survivor)
    cluster.inject({ type: 'partition', groups: [[survivor], others] })
    this.#later(0.3 * aliveMs, () => {
      this.#aheadMs += 60_000
      for (const node of others) {
        cluster.inject({ type: 'crash', node })
        cluster.inject({ type: 'wallClock', node, aheadMs: this.#aheadMs })
        cluster.inject({ type: 'restart', node })
      }
      cluster.inject({ type: 'heal' })
    })
  }

  /**
   * Delays inbound traffic and soon cuts outbound traffic, so that the last heartbeat that the cluster received is
   * acknowledged late.
   */
  #holdBack(holder: NodeId, others: readonly NodeId[], forMs: number): void {
    const { cluster, random } = this.#options
    for (const from of others) cluster.inject({ type: 'clog', from, to: holder, forMs })
    this.#later(forMs * random.between(0, 0.7), () => {
      for (const to of others) cluster.inject({ type: 'cut', from: holder, to })
    })
  }

  #slewApart(holder: NodeId, others: readonly NodeId[]): void {
    const { cluster } = this.#options
    const { slowest, fastest } = cluster.clockRates
    cluster.inject({ type: 'clockRate', node: holder, ratio: slowest })
    for (const node of others) cluster.inject({ type: 'clockRate', node, ratio: fastest })
  }

  #later(delayMs: number, act: () => void): void {
    this.#options.cluster.timeline.after(delayMs, () => {
      if (!this.#isEnded) act()
    })
  }
}
