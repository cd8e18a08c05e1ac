// The candidate addresses of one peer, shared by both lanes. Addresses are only hints, and the hello verifies the
// peer's identity, so every candidate is tried, each with its own backoff.
import { Backoff } from './backoff.js'
import { EVICT_AFTER_MS, MAX_DISCOVERED_ADDRESSES, MAX_PEER_ADDRESSES } from './limits.js'
import type { TcpPlatform } from './platform.js'

export class PeerAddresses {
  readonly #platform: Pick<TcpPlatform, 'now' | 'random'>
  #address: string | null = null
  #others: readonly string[] = []
  /**
   * Addresses discovered by accident, newest first: this node dialled them to reach another node, and this peer
   * responded instead.
   */
  #found: readonly string[] = []
  #foundAtMs = Number.NEGATIVE_INFINITY
  /** The address at which the peer was last reached. */
  #lastReached: string | null = null
  readonly #backoffs = new Map<string, Backoff>()
  #version = 0

  constructor(platform: Pick<TcpPlatform, 'now' | 'random'>) {
    this.#platform = platform
  }

  /** Sets the addresses that the node supplied for the peer, most likely first. Returns whether they changed. */
  name(address: string, others: readonly string[]): boolean {
    if (address === this.#address && isSameList(others, this.#others)) return false
    this.#address = address
    this.#others = others
    this.#version += 1
    return true
  }

  /** The addresses to dial, most likely first; at most MAX_PEER_ADDRESSES. */
  get all(): readonly string[] {
    const named = this.#address === null ? [] : [this.#address, ...this.#others]
    const peerAddresses = new Set([...named, ...this.#found].slice(0, MAX_PEER_ADDRESSES))
    if (this.#lastReached === null || !peerAddresses.has(this.#lastReached)) return [...peerAddresses]
    return [...new Set([this.#lastReached, ...peerAddresses])]
  }

  /** A counter that increases whenever the peer's set of candidate addresses changes. */
  get version(): number {
    return this.#version
  }

  has(address: string): boolean {
    return address === this.#address || this.#others.includes(address) || this.#found.includes(address)
  }

  /** Adds a discovered address: this node dialled `address` to reach another node, and this peer responded instead. */
  found(address: string): void {
    this.#found = [address, ...this.#found.filter((each) => each !== address)].slice(0, MAX_DISCOVERED_ADDRESSES)
    this.#foundAtMs = this.#platform.now()
    this.#version += 1
    this.#backoffs.get(address)?.reset()
  }

  reached(address: string): void {
    this.#lastReached = address
  }

  failed(address: string, livedMs: number): void {
    this.#backoffOf(address).failed(this.#platform.now(), livedMs)
  }

  /** Returns the earliest time to dial `address`, by the platform's clock. */
  dueAtMs(address: string): number {
    return this.#backoffs.get(address)?.retryAtMs ?? 0
  }

  /** Clears all backoffs, because the peer is known to be reachable. */
  reset(): void {
    this.#backoffs.clear()
  }

  /**
   * Returns whether this peer's address list can be discarded, which is the case if no address was discovered within
   * EVICT_AFTER_MS.
   */
  isEvictable(nowMs: number): boolean {
    return nowMs - this.#foundAtMs > EVICT_AFTER_MS
  }

  #backoffOf(address: string): Backoff {
    const known = this.#backoffs.get(address)
    if (known !== undefined) return known
    // Drop the backoffs of addresses that are no longer candidates.
    for (const place of this.#backoffs.keys()) if (!this.has(place)) this.#backoffs.delete(place)
    const backoff = new Backoff(() => this.#platform.random())
    this.#backoffs.set(address, backoff)
    return backoff
  }
}

function isSameList(some: readonly string[], others: readonly string[]): boolean {
  return some === others || (some.length === others.length && some.every((each, place) => each === others[place]))
}
