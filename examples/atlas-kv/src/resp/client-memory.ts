// The memory held by all connections: waiting or partial commands, and replies that clients haven't read. Above the limit, one connection
// is closed so that the server survives: the largest of those waiting for their client or, if there is none, the largest overall.
import { CLIENTS_BYTES } from './limits.js'

/** How much a connection's usage may change before it is reported: most commands and replies are short. */
export const ACCOUNTED_BYTES = 1_024
/** Slower clients are closed first, ms. */
const SLOW_MS = 1_000

export interface MemoryHolder {
  /** For how long it has waited for its client, ms; 0 if it doesn't. */
  readonly waitingMs: number
  /** Closes it at once. */
  evict(): void
}

export class ClientMemory {
  readonly #maxBytes: number
  readonly #held = new Map<MemoryHolder, number>()
  #totalBytes = 0

  constructor(maxBytes: number = CLIENTS_BYTES) {
    this.#maxBytes = maxBytes
  }

  get totalBytes(): number {
    return this.#totalBytes
  }

  /** The connection holds that much from now on. */
  hold(holder: MemoryHolder, bytes: number): void {
    this.#totalBytes += bytes - (this.#held.get(holder) ?? 0)
    if (bytes === 0) this.#held.delete(holder)
    else this.#held.set(holder, bytes)
    while (this.#totalBytes > this.#maxBytes) this.#evict()
  }

  #evict(): void {
    let [victim, most, isSlow]: [MemoryHolder | null, number, boolean] = [null, 0, false]
    for (const [holder, bytes] of this.#held) {
      const slow = holder.waitingMs >= SLOW_MS
      if (slow === isSlow ? bytes <= most : isSlow) continue
      victim = holder
      most = bytes
      isSlow = slow
    }
    if (victim === null) return
    this.#held.delete(victim)
    this.#totalBytes -= most
    victim.evict()
  }
}
