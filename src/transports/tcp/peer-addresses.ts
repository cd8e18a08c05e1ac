// Where one peer may be. Addresses are hints: the hello proves who is there, so every place that may be right is tried,
// each with a pause of its own after it failed. Both lanes share what is known here.
import { Backoff } from './backoff.js'
import { FORGET_AFTER_MS, MAX_FOUND_PLACES, MAX_PLACES } from './limits.js'
import type { TcpPlatform } from './platform.js'

export class PeerAddresses {
  readonly #platform: Pick<TcpPlatform, 'now' | 'random'>
  #address: string | null = null
  #others: readonly string[] = []
  /** Where it answered when another node was dialled; the newest first. */
  #found: readonly string[] = []
  #foundAtMs = Number.NEGATIVE_INFINITY
  /** Where it was reached last. */
  #right: string | null = null
  readonly #backoffs = new Map<string, Backoff>()
  #version = 0

  constructor(platform: Pick<TcpPlatform, 'now' | 'random'>) {
    this.#platform = platform
  }

  /** The sender names these from now on, the likeliest first. Returns whether they have changed. */
  name(address: string, others: readonly string[]): boolean {
    if (address === this.#address && isSameList(others, this.#others)) return false
    this.#address = address
    this.#others = others
    this.#version += 1
    return true
  }

  /** Places worth a dial, the likeliest first; at most MAX_PLACES. */
  get all(): readonly string[] {
    const named = this.#address === null ? [] : [this.#address, ...this.#others]
    const places = new Set([...named, ...this.#found].slice(0, MAX_PLACES))
    if (this.#right === null || !places.has(this.#right)) return [...places]
    return [...new Set([this.#right, ...places])]
  }

  /** Changes whenever the result of `has` changes. */
  get version(): number {
    return this.#version
  }

  has(address: string): boolean {
    return address === this.#address || this.#others.includes(address) || this.#found.includes(address)
  }

  /** The peer answered there when another node was dialled. */
  found(address: string): void {
    this.#found = [address, ...this.#found.filter((each) => each !== address)].slice(0, MAX_FOUND_PLACES)
    this.#foundAtMs = this.#platform.now()
    this.#version += 1
    this.#backoffs.get(address)?.reset()
  }

  reached(address: string): void {
    this.#right = address
  }

  failed(address: string, livedMs: number): void {
    this.#backoffOf(address).failed(this.#platform.now(), livedMs)
  }

  /** Earliest time to dial it, on the clock of the platform. */
  dueAtMs(address: string): number {
    return this.#backoffs.get(address)?.retryAtMs ?? 0
  }

  /** The peer has shown that it is there: no place need wait any longer. */
  reset(): void {
    this.#backoffs.clear()
  }

  /** Whether nothing was found out lately that is worth remembering. */
  isForgettable(nowMs: number): boolean {
    return nowMs - this.#foundAtMs > FORGET_AFTER_MS
  }

  #backoffOf(address: string): Backoff {
    const known = this.#backoffs.get(address)
    if (known !== undefined) return known
    // For places that nobody names any more.
    for (const place of this.#backoffs.keys()) if (!this.has(place)) this.#backoffs.delete(place)
    const backoff = new Backoff(() => this.#platform.random())
    this.#backoffs.set(address, backoff)
    return backoff
  }
}

function isSameList(some: readonly string[], others: readonly string[]): boolean {
  return some === others || (some.length === others.length && some.every((each, place) => each === others[place]))
}
