// The workload of one process that uses up names: short-lived maps and `once` keys, with a cron task beside them.
import { type RunCoordinator, runCoordinator } from '../../../../dist/cluster/adapters/node-cron.js'
import { type DataProcess, repeat } from './tasks.js'

/** The limit on map names during a run, low enough for the tenants to reach it. */
export const MAP_NAMES = 6
/** A `forMs` that outlasts the run. */
export const FOREVER_MS = 1e12
export const EVENT_KEYS: readonly string[] = ['e1', 'e2', 'e3', 'e4', 'e5', 'e6'].map((id) => id.padEnd(300, '.'))

const VALUE_OVERHEAD_BYTES = 3

export class Tenants {
  readonly #process: DataProcess
  readonly #cron: RunCoordinator

  constructor(process: DataProcess) {
    const { cluster } = process
    this.#process = process
    // Leave out `lock`, because the coordinator gives its locks random names.
    const calls = {
      once: cluster.once.bind(cluster),
      runOf: cluster.runOf.bind(cluster),
      map: cluster.map.bind(cluster),
    }
    this.#cron = runCoordinator(calls, { tasks: () => new Map(), onLost: () => {} })
  }

  begin(): void {
    void repeat(this.#process, { what: 'tenants.map', perLease: 1.5 }, () => this.#write())
    void repeat(this.#process, { what: 'tenants.once', perLease: 0.4 }, () => this.#handleEvent())
    void repeat(this.#process, { what: 'tenants.cron', perLease: 0.3 }, () => this.#runCron())
  }

  #write(): Promise<unknown> {
    const { random, cluster, engine } = this.#process
    const map = cluster.map<string>(`tenant ${random.integer(1, 2 * MAP_NAMES)}`)
    if (map.size > 0) return map.delete('plan')
    const end = random.pick([{}, { ephemeral: true }, { ttlMs: engine.aliveMs / 4 }, { ttlMs: engine.aliveMs }])
    // Some values take all the space that a tiny budget has left.
    const leftBytes =
      engine.state.limits.mapBytes - engine.state.parts.maps.bytes - 'plan'.length - VALUE_OVERHEAD_BYTES
    return map.set('plan', 'x'.repeat(random.pick([1, 300, Math.max(0, Math.min(leftBytes, 2_048))])), end)
  }

  #handleEvent(): Promise<unknown> {
    const { random, cluster, engine } = this.#process
    return cluster.once(random.pick(EVENT_KEYS), { forMs: random.pick([engine.aliveMs, FOREVER_MS]) }, () => {})
  }

  async #runCron(): Promise<void> {
    const key = `cleanup:${new Date(Date.now()).toISOString()}`
    if (await this.#cron.shouldRun(key, 4 * this.#process.engine.aliveMs)) this.#cron.onComplete(key)
  }
}
