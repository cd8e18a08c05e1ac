// In some runs, an application takes back-to-back slices of the event loop while the other faults are injected. Each
// slice is a `pause` fault, so that a plan can replay and shrink it.
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'

/** Fraction of runs with a busy application. */
const BUSY_RATIO = 0.1

/** Time between two slices, in ms. */
const GAP_MS = 0.01

export class BusyFaults<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly #cluster: Cluster<Command, Result, SM>
  readonly #electionTimeoutMs: number
  readonly #random: SimulationRandom
  #isOver = false

  constructor(cluster: Cluster<Command, Result, SM>, electionTimeoutMs: number, random: SimulationRandom) {
    this.#cluster = cluster
    this.#electionTimeoutMs = electionTimeoutMs
    this.#random = random
  }

  begin(): void {
    if (this.#random.chance(BUSY_RATIO)) this.#scheduleJob()
  }

  end(): void {
    this.#isOver = true
  }

  #scheduleJob(): void {
    const cluster = this.#cluster
    const random = this.#random
    cluster.timeline.after(random.between(1, 8) * this.#electionTimeoutMs, () => {
      if (this.#isOver) return
      cluster.coverage.count('point.busyDuringFaults')
      const anyNode = random.pick(cluster.ids)
      const nodes = random.pick([[cluster.leader?.id ?? anyNode], [anyNode], cluster.ids])
      for (const node of nodes) this.#takeSlices(node, random.integer(3, 12))
      this.#scheduleJob()
    })
  }

  #takeSlices(node: NodeId, sliceCount: number): void {
    if (this.#isOver || sliceCount === 0) return
    const forMs = this.#random.between(0.1, 0.4) * this.#electionTimeoutMs
    this.#cluster.inject({ type: 'pause', node, forMs })
    this.#cluster.timeline.after(forMs + GAP_MS, () => this.#takeSlices(node, sliceCount - 1))
  }
}
