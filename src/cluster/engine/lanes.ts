// Assigns each call to a lane of the pacer. The application's calls share the main lane, so they keep their order. Rate
// limiters, session stores and caches serve unrelated requests, so each has its own, and no burst elsewhere delays it.
// So do the claims of `once`, which are void if they come late. Locks don't: one that overtook a burst would stay held
// until the burst had ended, because its release must follow the writes of its task.
import type { Pacer } from './pacer.js'

const MAIN = ''
const CLAIMS = ['claim', 'withdraw']

export class Lanes {
  readonly #pacer: Pacer
  /** The maps of stores, each with whether it has moved to its own lane yet. */
  readonly #stores = new Map<string, boolean>()

  constructor(pacer: Pacer) {
    this.#pacer = pacer
  }

  /** Gives a store's map its own lane, as soon as its writes can't overtake earlier ones in the main lane. */
  separate(map: string): boolean {
    const hasMoved = this.#stores.get(map) === true || !this.#pacer.hasWaiting
    this.#stores.set(map, hasMoved)
    return hasMoved
  }

  isStore(map: string): boolean {
    return this.#stores.has(map)
  }

  /**
   * Resolves once the earlier calls to this map have left the pacer.
   * @throws RaftError, the same as `Pacer.run`
   */
  afterCallsTo(map: string): Promise<void> {
    return this.#pacer.run(0, () => Promise.resolve(), { lane: this.of('maps', { map }) })
  }

  /** @param part - the component of the cluster's state that gets the command; null for the application's state */
  of(part: string | null, command: unknown): string {
    if (part === 'rates') return `rate limit ${(command as { readonly name: string }).name}`
    if (part === 'orders' && CLAIMS.includes((command as { readonly type: string }).type)) return 'once'
    if (part !== 'maps') return MAIN
    const { map } = command as { readonly map: string }
    return this.#stores.has(map) && this.separate(map) ? `map ${map}` : MAIN
  }
}
