// Which security mode ("way") to dial an address with: the best one, then the next after one has failed there. So a
// node reaches both those that have changed to better credentials and those that have not yet.
import type { SecurityMode } from './credentials.js'

/** Addresses that are remembered, those that failed last. */
const MAX_ADDRESSES = 256

export class ModeFallback {
  readonly #failed = new Map<string, SecurityMode>()

  /** `ways`: those that are allowed now, the best first. */
  next(address: string, ways: readonly SecurityMode[]): SecurityMode {
    const failed = this.#failed.get(address)
    const place = failed === undefined ? 0 : ways.indexOf(failed) + 1
    return ways[place] ?? ways[0] ?? 'plain'
  }

  /**
   * Somebody was there, and no connection came of it. Returns whether a way is left that was not tried since it last
   * started over.
   */
  failed(address: string, way: SecurityMode, ways: readonly SecurityMode[]): boolean {
    this.#failed.delete(address)
    this.#failed.set(address, way)
    const [oldest] = this.#failed.keys()
    if (this.#failed.size > MAX_ADDRESSES && oldest !== undefined) this.#failed.delete(oldest)
    return ways.indexOf(way) + 1 < ways.length
  }

  /** The next dial begins with the best way again: the other end may have changed by then. */
  reached(address: string): void {
    this.#failed.delete(address)
  }
}
