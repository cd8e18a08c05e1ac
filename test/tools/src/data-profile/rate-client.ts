// The rate-limit workload of one process incarnation: a few clients that exceed their limits, and floods of other keys.
import { type RateLimitStore, rateLimitStore } from '../../../../dist/cluster/adapters/rate-limit-store.js'
import { type DataProcess, repeat } from './tasks.js'

/**
 * The rate limiters of a run. The window of `logins` outlasts the run, whereas the window of `api` ends several times.
 */
const LIMITERS = [
  { name: 'logins', key: 'ada', limit: 3, leases: 10_000 },
  { name: 'api', key: 'bob', limit: 4, leases: 2 },
  { name: 'api', key: 'eve', limit: 30, leases: 4 },
] as const

export class RateClient {
  readonly #process: DataProcess
  readonly #limiters: readonly ((typeof LIMITERS)[number] & { readonly store: RateLimitStore })[]

  constructor(process: DataProcess) {
    this.#process = process
    const options = { waitMs: process.engine.aliveMs }
    this.#limiters = LIMITERS.map((each) => ({ ...each, store: rateLimitStore(process.cluster, each.name, options) }))
  }

  begin(): void {
    const process = this.#process
    void repeat(process, { what: 'rates.take', perLease: 5 }, () => this.#burst())
    void repeat(process, { what: 'rates.flood', perLease: 0.8 }, () => this.#flood())
  }

  async #burst(): Promise<void> {
    const { random, engine, checkers, world } = this.#process
    const { name, key, limit, leases, store } = random.pick(this.#limiters)
    if (random.chance(0.02)) return store.resetKey(key)
    const take = async (): Promise<void> => {
      checkers.rates.requested({ name, key }, limit)
      const { allowed } = await store.take(key, { limit, windowMs: leases * engine.aliveMs })
      world.coverage.count(allowed ? 'data.rates.admitted' : 'data.rates.denied')
      if (!allowed) return
      checkers.rates.admitted({ name, key })
      if (!random.chance(0.2)) return
      checkers.rates.refunded({ name, key })
      await store.decrement(key)
    }
    await Promise.all(Array.from({ length: random.integer(1, Math.ceil(limit / 3)) }, take))
  }

  async #flood(): Promise<void> {
    const { random, engine } = this.#process
    const { limit, leases, store } = random.pick(this.#limiters)
    const take = (): Promise<unknown> => store.take(`v${random.uint32()}`, { limit, windowMs: leases * engine.aliveMs })
    await Promise.all(Array.from({ length: random.integer(4, 12) }, take))
  }
}
