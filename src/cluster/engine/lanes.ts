// Assigns each call to a lane of the pacer. The application's calls share the main lane, so they keep their order. Rate
// limiters, session stores and caches serve unrelated requests, so each has its own, and no burst elsewhere delays it.
import type { Pacer } from './pacer.js'

const MAIN = ''

export class Lanes {
  readonly #pacer: Pacer
  /** The maps of stores, each with whether it has moved to its own lane yet. */
  readonly #stores = new Map<string, boolean>()

  constructor(pacer: Pacer) {
    this.#pacer = pacer
  }

  /** Gives a store's map its own lane, as soon as its writes can't overtake earlier ones in the main lane. */
  separate(map: string): boolean {
    const hasMoved = this.#stores.get(map) === true || !this.#pacer.hasWaiting(MAIN)
    this.#stores.set(map, hasMoved)
    return hasMoved
  }

  /** @param part - the component of the cluster's state that gets the command; null for the application's state */
  of(part: string | null, command: unknown): string {
    if (part === 'rates') return `rate limit ${(command as { readonly name: string }).name}`
    if (part !== 'maps') return MAIN
    const { map } = command as { readonly map: string }
    return this.#stores.has(map) && this.separate(map) ? `map ${map}` : MAIN
  }
}
