// Chooses the security mode (`way`) for dialling an address: the strongest first, then the next after a failure. During
// a migration, a node can thus reach peers with either the old or the new credentials.
import type { SecurityMode } from './credentials.js'

/** Maximum number of addresses tracked. Those that failed most recently are kept. */
const MAX_ADDRESSES = 256

export class ModeFallback {
  readonly #failed = new Map<string, SecurityMode>()

  /** Returns the mode for the next dial. `ways` lists the allowed modes, strongest first. */
  next(address: string, ways: readonly SecurityMode[]): SecurityMode {
    const failed = this.#failed.get(address)
    const place = failed === undefined ? 0 : ways.indexOf(failed) + 1
    return ways[place] ?? ways[0] ?? 'plain'
  }

  /**
   * Records that the address responded but the handshake in mode `way` failed. Returns whether a weaker mode is left to
   * try.
   */
  failed(address: string, way: SecurityMode, ways: readonly SecurityMode[]): boolean {
    this.#failed.delete(address)
    this.#failed.set(address, way)
    const [oldest] = this.#failed.keys()
    if (this.#failed.size > MAX_ADDRESSES && oldest !== undefined) this.#failed.delete(oldest)
    return ways.indexOf(way) + 1 < ways.length
  }

  /**
   * Resets an address, so that the next dial starts with the strongest mode. The peer may have been upgraded by then.
   */
  reached(address: string): void {
    this.#failed.delete(address)
  }
}
