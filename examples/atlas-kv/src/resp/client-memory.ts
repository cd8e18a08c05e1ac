// What all connections hold together: commands that wait or come in pieces, and answers that their clients have not
// taken. Beyond the bound one connection is closed, and not the server: of those that wait for their client the one that
// holds most, and only if there is none, the largest.
import { CLIENTS_BYTES } from './limits.js'

/** What a connection may hold more or less before that is told: most commands and answers are short. */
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
