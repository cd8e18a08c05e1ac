// Tracks the memory held by all connections: queued or partial commands, and replies that clients haven't read. Above
// the limit, a connection is closed to protect the server: the largest of those blocked on their client or, if there is
// none, the largest overall.
import { CLIENTS_BYTES } from './limits.js'

/** Minimum change in a connection's memory use that is reported. Most commands and replies are smaller. */
export const ACCOUNTED_BYTES = 1_024
/** Clients that have kept their connection waiting this long are evicted first, in ms. */
const SLOW_MS = 1_000

export interface MemoryHolder {
  /** How long the connection has been waiting for its client, in ms. 0 if it isn't waiting. */
  readonly waitingMs: number
  /** Closes the connection immediately. */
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

  /** Records a connection's current memory use, and evicts connections while the total exceeds the limit. */
  hold(holder: MemoryHolder, bytes: number): void {
    this.#totalBytes += bytes - (this.#held.get(holder) ?? 0)
    if (bytes === 0) this.#held.delete(holder)
    else this.#held.set(holder, bytes)
    while (this.#totalBytes > this.#maxBytes) this.#evict()
  }

  #evict(): void {
    let victim: MemoryHolder | null = null
    let most: number = 0
    let isSlow: boolean = false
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
