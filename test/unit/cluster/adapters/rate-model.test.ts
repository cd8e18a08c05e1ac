// Floods three rate limiters while their processes are killed, partitioned and paused, and the wall clock jumps. All
// randomness comes from a seed. An external check verifies that no two requests get the same number in a window, so no
// more than the limit can pass.
// @module-tag slow
import { rateLimitStore } from 'helios-raft/cluster'
import { afterEach, expect, it, vi } from 'vitest'
import { Rates } from '../../../../src/cluster/state/rates.js'
import { SimulationRandom } from '../../../../src/testing/base/prng.js'
import { bySize } from '../../../support/test-size.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

const IDS = ['a', 'b', 'c']
/** High enough for the processes to reserve blocks. */
const LIMIT = 300
/** The long window outlasts the run, however the clock jumps. The short one expires several times. */
const WINDOWS = { long: 1e10, short: 4_000 }
const STEPS = 20

afterEach(() => void vi.restoreAllMocks())

class Flood {
  readonly #sim = new EngineCluster()
  readonly #random: SimulationRandom
  /** For each key, the windows that the cluster has started and the highest number drawn in each. */
  readonly #windows = new Map<string, Map<number, number>>()
  /** How often each number of a key was given to a request that passed. */
  readonly #given = new Map<string, number>()
  readonly problems: string[] = []
  readonly passed = { long: 0, short: 0 }
  requests = 0
  #isOver = false

  constructor(seed: number) {
    this.#random = new SimulationRandom(BigInt(seed))
    const { apply } = Rates.prototype
    const windows = this.#windows
    vi.spyOn(Rates.prototype, 'apply').mockImplementation(function (this: Rates, command, ...rest) {
      const answer = apply.call(this, command, ...rest)
      if (answer.type !== 'drawn' || command.type !== 'draw') return answer
      const ofKey = windows.get(command.key) ?? new Map<number, number>()
      const highest = Math.max(ofKey.get(answer.window) ?? 0, answer.first + command.want - 1)
      windows.set(command.key, ofKey.set(answer.window, highest))
      return answer
    })
  }

  async run(): Promise<void> {
    const sim = this.#sim
    for (const id of IDS) await this.#start(id)
    for (let step = 0; step < STEPS; step++) {
      await sim.run(this.#draw(50, 1_200))
      await this.#injectFault()
    }
    for (const id of IDS) {
      const process = sim.processes.get(id)
      if (process === undefined) await this.#start(id)
      else {
        sim.resume(process)
        sim.delay(process, 0)
      }
    }
    // Once the faults stop, a full limit's worth of requests must pass, and the long window must be exhausted.
    const before = this.passed.short
    const isUsedUp = (): boolean => Math.max(0, ...(this.#windows.get('long')?.values() ?? [])) >= LIMIT
    await sim.runUntil(() => this.passed.short >= before + LIMIT && this.requests >= 1_000 && isUsedUp(), 60_000)
    this.#isOver = true
    await sim.stop()
  }

  #draw(least: number, most: number): number {
    return least + (this.#random.uint32() % (most - least + 1))
  }

  async #start(id: string): Promise<void> {
    const process = await this.#sim.start(id, this.#draw(90, 110) / 100)
    const store = rateLimitStore(process.cluster, 'api')
    const take = async (key: keyof typeof WINDOWS): Promise<void> => {
      this.requests += 1
      const taken = await store.take(key, { limit: LIMIT, windowMs: WINDOWS[key] }).catch(() => null)
      if (taken?.allowed) this.#checkSlot(process, key, LIMIT - taken.remaining)
    }
    const ask = async (): Promise<void> => {
      while (!this.#isOver && !process.engine.liveness.isClosed) {
        // The long window gets fewer requests, so that faults occur before it is exhausted.
        for (let left = this.#draw(1, 18); left > 0; left--) void take(this.#draw(0, 9) === 0 ? 'long' : 'short')
        await process.engine.liveness.waiters.pause(this.#draw(5, 200))
      }
    }
    void ask()
  }

  #checkSlot({ id }: Process, key: keyof typeof WINDOWS, number: number): void {
    const count = (this.#given.get(`${key} ${number}`) ?? 0) + 1
    this.#given.set(`${key} ${number}`, count)
    this.passed[key] += 1
    const windows = [...(this.#windows.get(key)?.values() ?? [])].filter((highest) => highest >= number).length
    if (count > windows) {
      this.problems.push(`${id} gave out ${number} of '${key}': ${count} times in ${windows} windows`)
    }
  }

  async #injectFault(): Promise<void> {
    const sim = this.#sim
    const id = IDS[this.#draw(0, 2)] ?? 'a'
    const process = sim.processes.get(id)
    if (process === undefined) return this.#start(id)
    const faults: readonly (() => Promise<void> | void)[] = [
      () => sim.kill(process),
      () => sim.cutOff(process),
      () => sim.mute(process),
      () => sim.pause(process),
      () => sim.resume(process),
      () => sim.resume(process),
      () => sim.delay(process, this.#draw(0, 100)),
      () => void process.node.transferLeadership().catch(() => {}),
      () => void (sim.clock.wallOffset += this.#draw(0, 120_000) - 60_000),
      // After a full restart, log time follows a clock jump immediately.
      async () => {
        for (const each of [...sim.processes.values()]) await sim.kill(each)
        sim.clock.wallOffset += 3_600_000
        for (const each of IDS) await this.#start(each)
      },
    ]
    await faults[this.#draw(0, faults.length - 1)]?.()
  }
}

const seeds = Array.from({ length: bySize({ quick: 3, standard: 15, full: 40 }) }, (_, at) => at + 1)

it.each(seeds)(
  'rate limiters never hand out the same slot of a window twice under random faults, seed %i',
  async (seed) => {
    const flood = new Flood(seed)
    await flood.run()
    expect(flood.problems).toEqual([])
    expect(flood.passed.long).toBeLessThanOrEqual(LIMIT)
    expect(flood.passed.long).toBeGreaterThan(0)
  },
)
