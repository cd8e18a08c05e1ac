// Limits the connections that haven't sent a hello yet, in total and per address. A client that opens connections and
// stays silent therefore can't lock members out for longer than the hello deadline (H91). After a failed TLS handshake,
// the slot stays occupied for a while, because each attempt costs this node more than the client. Clients from many
// addresses can crowd out each other, but not an address that a member has connected from.
import { MAX_HALF_OPEN, MAX_HALF_OPEN_PER_ADDRESS, REFUSED_COOLDOWN_MS } from './limits.js'

export class HalfOpen {
  readonly #byAddress = new Map<string, number>()
  /** The addresses that members most recently connected from. */
  readonly #known = new Set<string>()
  #count = 0
  /**
   * Connection slots that stay occupied for a while after a failed TLS handshake, in the order in which they will be
   * freed.
   */
  #coolingDown: { readonly address: string; readonly untilMs: number }[] = []

  /**
   * Acquires a slot, or returns false if none is free. Each slot must be freed with `release`, `releaseForMember` or `releaseAfterCooldown`.
   * `nowMs` is monotonic.
   */
  admit(address: string, nowMs: number): boolean {
    while (this.#coolingDown[0] !== undefined && this.#coolingDown[0].untilMs <= nowMs) {
      const [rested] = this.#coolingDown.splice(0, 1)
      if (rested !== undefined) this.release(rested.address)
    }
    const sameAddress = this.#byAddress.get(address) ?? 0
    const isFull = this.#count >= MAX_HALF_OPEN && !this.#known.has(address)
    if (isFull || sameAddress >= MAX_HALF_OPEN_PER_ADDRESS) return false
    this.#count += 1
    this.#byAddress.set(address, sameAddress + 1)
    return true
  }

  release(address: string): void {
    const sameAddress = this.#byAddress.get(address) ?? 0
    this.#count -= 1
    if (sameAddress <= 1) this.#byAddress.delete(address)
    else this.#byAddress.set(address, sameAddress - 1)
  }

  /**
   * Frees the handshake slot of a connection that turned out to come from a cluster member. Remembers the member's
   * address, so that it is admitted even when all slots are taken.
   */
  releaseForMember(address: string): void {
    this.release(address)
    this.#known.delete(address)
    this.#known.add(address)
    const [oldest] = this.#known
    if (this.#known.size > MAX_HALF_OPEN && oldest !== undefined) this.#known.delete(oldest)
  }

  /**
   * Releases a slot after a cooldown of at least REFUSED_COOLDOWN_MS. The cooldown grows with the number of slots in
   * cooldown, which bounds the total cost of failed handshakes.
   */
  releaseAfterCooldown(address: string, nowMs: number): void {
    const restMs = REFUSED_COOLDOWN_MS * (1 + this.#coolingDown.length / MAX_HALF_OPEN_PER_ADDRESS)
    this.#coolingDown.push({ address, untilMs: nowMs + restMs })
  }
}
