// Chooses the security mode (`mode`) for dialling an address: the strongest first, then the next after a failure. During
// a migration, a node can thus reach peers with either the old or the new credentials.
import type { SecurityMode } from './credentials.js'

/** Maximum number of addresses tracked. Those that failed most recently are kept. */
const MAX_ADDRESSES = 256

export class ModeFallback {
  readonly #failed = new Map<string, SecurityMode>()

  /** Returns the mode for the next dial. `modes` lists the allowed modes, strongest first. */
  next(address: string, modes: readonly SecurityMode[]): SecurityMode {
    const failed = this.#failed.get(address)
    const place = failed === undefined ? 0 : modes.indexOf(failed) + 1
    return modes[place] ?? modes[0] ?? 'plain'
  }

  /**
   * Records that the address responded but the handshake in mode `mode` failed. Returns whether a weaker mode is left to
   * try.
   */
  failed(address: string, mode: SecurityMode, modes: readonly SecurityMode[]): boolean {
    this.#failed.delete(address)
    this.#failed.set(address, mode)
    const [oldest] = this.#failed.keys()
    if (this.#failed.size > MAX_ADDRESSES && oldest !== undefined) this.#failed.delete(oldest)
    return modes.indexOf(mode) + 1 < modes.length
  }

  /**
   * Resets an address, so that the next dial starts with the strongest mode. The peer may have been upgraded by then.
   */
  reached(address: string): void {
    this.#failed.delete(address)
  }
}
