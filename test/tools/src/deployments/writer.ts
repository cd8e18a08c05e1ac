// A client that writes throughout a run, each time through a random process, and records the acknowledged writes.
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Fleet } from './fleet.js'
import type { Pod } from './pod.js'

const MAP = 'written'

export class Writer {
  readonly #fleet: Fleet
  readonly #random: SimulationRandom
  readonly #acknowledged: string[] = []
  #count = 0
  #isOver = false

  constructor(fleet: Fleet, random: SimulationRandom) {
    this.#fleet = fleet
    this.#random = random
  }

  begin(): void {
    const { cluster, settings } = this.#fleet
    cluster.timeline.after(this.#random.between(0, settings.aliveMs), () => {
      if (this.#isOver) return
      const free = this.#fleet.running.filter(({ hindrance }) => hindrance !== 'pause')
      if (free.length > 0) void this.write(this.#random.pick(free))
      this.begin()
    })
  }

  end(): void {
    this.#isOver = true
  }

  /** Resolves with whether the write was acknowledged. Never settles if the process is killed. */
  async write({ id, cluster }: Pod): Promise<boolean> {
    const { coverage, invariants } = this.#fleet.cluster
    if (cluster === null) return false
    const key = String((this.#count += 1))
    try {
      await cluster.map(MAP).set(key, true)
      this.#acknowledged.push(key)
      coverage.count('deployments.write.ok')
      return true
    } catch (error) {
      if (isRaftError(error)) coverage.count(`deployments.write.${error.code}`)
      else invariants.fail('call-error', `${id}: a write rejected with ${textOf(error)}`)
      return false
    }
  }

  /** Checks that no acknowledged write is lost. Call it once every process has applied all committed entries. */
  check(): void {
    for (const { id, cluster } of this.#fleet.running) {
      const lost = this.#acknowledged.find((key) => cluster?.map(MAP).has(key) !== true)
      if (lost !== undefined) {
        this.#fleet.cluster.invariants.fail('write-kept', `${id} lacks the acknowledged write ${lost}`)
      }
    }
  }
}
