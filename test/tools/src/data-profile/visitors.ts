// The map workload of one process incarnation: visitors who fill the session store and the Keyv stores, and the
// application's own writes beside them.
import { type KeyvStore, keyvStore } from '../../../../dist/cluster/adapters/keyv.js'
import { sessionStore } from '../../../../dist/cluster/adapters/session-store.js'
import type { SessionStore } from '../../../../dist/cluster/adapters/session-types.js'
import { type DataProcess, repeat } from './tasks.js'

const KEYS = ['k1', 'k2', 'k3', 'k4', 'k5', 'k6']

export class Visitors {
  readonly #process: DataProcess
  readonly #sessions: SessionStore
  readonly #cache: KeyvStore
  readonly #tokens: KeyvStore
  /** The ids of the sessions that this process has saved. */
  readonly #ids: string[] = []

  constructor(process: DataProcess) {
    this.#process = process
    this.#sessions = sessionStore(process.cluster, { map: 'sessions', maxSessions: process.random.pick([8, 1_000]) })
    this.#cache = keyvStore(process.cluster.map('cache'), { evict: true })
    this.#tokens = keyvStore(process.cluster.map('tokens'))
  }

  begin(): void {
    const process = this.#process
    const several = (act: () => Promise<unknown>) => () =>
      Promise.all(Array.from({ length: process.random.integer(1, 4) }, act))
    void repeat(
      process,
      { what: 'sessions', perLease: 1 },
      several(() => this.#visit()),
    )
    void repeat(
      process,
      { what: 'cache', perLease: 0.7 },
      several(() => this.#render()),
    )
    void repeat(process, { what: 'settings', perLease: 1 }, () => this.#write())
  }

  /** Simulates one visit to the session store. Most visitors never come back. */
  async #visit(): Promise<void> {
    const { random } = this.#process
    const returns = this.#ids.length > 0 && random.chance(0.3)
    const id = returns ? random.pick(this.#ids.slice(-3)) : `s${random.uint32()}`
    if (returns) await called((done) => this.#sessions.get(id, done))
    else this.#ids.push(id)
    if (returns && random.chance(0.2)) await called((done) => this.#sessions.destroy(id, done))
    else if (!returns || random.chance(0.5)) await called((done) => this.#sessions.set(id, { url: this.#text() }, done))
  }

  #render(): Promise<unknown> {
    const { random, engine } = this.#process
    const store = random.chance(0.3) ? this.#tokens : this.#cache
    return store.set(`page ${random.integer(1, 30)}`, this.#text(), random.pick([undefined, 3 * engine.aliveMs]))
  }

  #write(): Promise<unknown> {
    const { random, cluster } = this.#process
    const settings = cluster.map<string>('settings')
    const key = random.pick(KEYS)
    return random.chance(0.2) ? settings.delete(key) : settings.set(key, this.#text())
  }

  #text(): string {
    return 'x'.repeat(this.#process.random.pick([1, 100, 400]))
  }
}

function called(call: (done: (error?: unknown) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => call((error) => (error ? reject(error as Error) : resolve())))
}
