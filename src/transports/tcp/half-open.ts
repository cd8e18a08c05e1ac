// Limits the connections that haven't sent a hello yet: a few in total, and fewer per address. So a stranger that opens
// connections and stays silent can't keep members out for longer than the hello deadline (H91). One that repeatedly
// fails at TLS finds its slots taken for a while, because each attempt costs this node more than the stranger.
// Strangers from many addresses can take each other's slots, but not those of an address that a member came from.
import { MAX_HALF_OPEN, MAX_HALF_OPEN_PER_ADDRESS, REFUSED_REST_MS } from './limits.js'

export class HalfOpen {
  readonly #byAddress = new Map<string, number>()
  /** The addresses that members most recently came from. */
  readonly #known = new Set<string>()
  #count = 0
  /** Slots that are released later, in this order. */
  #resting: { readonly address: string; readonly untilMs: number }[] = []

  /**
   * Takes a slot; false when there is none. Each must be released by one of the methods below. `nowMs` is monotonic.
   */
  admit(address: string, nowMs: number): boolean {
    while (this.#resting[0] !== undefined && this.#resting[0].untilMs <= nowMs) {
      const [rested] = this.#resting.splice(0, 1)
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

  /** Releases the slot of a connection that turned out to be a member's. */
  welcome(address: string): void {
    this.release(address)
    this.#known.delete(address)
    this.#known.add(address)
    const [oldest] = this.#known
    if (this.#known.size > MAX_HALF_OPEN && oldest !== undefined) this.#known.delete(oldest)
  }

  /**
   * Releases the slot after REFUSED_REST_MS, and later the more slots are resting, so the total cost of all strangers
   * is bounded too.
   */
  rest(address: string, nowMs: number): void {
    const restMs = REFUSED_REST_MS * (1 + this.#resting.length / MAX_HALF_OPEN_PER_ADDRESS)
    this.#resting.push({ address, untilMs: nowMs + restMs })
  }
}
