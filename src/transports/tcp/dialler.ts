// Dials a peer for one lane (control or bulk traffic), starting with the address that is most likely to work. An
// unresponsive address delays the attempt on the next address only briefly, and the first attempt that succeeds cancels
// the others.
import type { Connection } from './connection.js'
import type { Timer } from '../../interfaces/clock.js'
import { NEXT_ADDRESS_MS } from './limits.js'
import type { PeerAddresses } from './peer-addresses.js'
import type { TcpPlatform } from './platform.js'

export interface DiallerContext {
  readonly platform: Pick<TcpPlatform, 'now' | 'after'>
  readonly peerAddresses: PeerAddresses
  /** Starts a connection attempt. Returns null if `address` can't be dialled. */
  readonly dial: (address: string) => Connection | null
  /** Returns whether a connection is still needed after a backoff. */
  readonly isWanted: () => boolean
}

export class Dialler {
  readonly #context: DiallerContext
  readonly #attempts = new Set<Connection>()
  #lastBegunAtMs = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null

  constructor(context: DiallerContext) {
    this.#context = context
  }

  /** Whether any connection attempt is in progress. */
  get isBusy(): boolean {
    return this.#attempts.size > 0
  }

  /** Whether no attempt is in progress or scheduled. */
  get isIdle(): boolean {
    return !this.isBusy && this.#timer === null
  }

  /** Starts every attempt that is due, and schedules the others for as long as a connection is needed. */
  seek(): void {
    if (this.#timer !== null) return
    const { platform, peerAddresses } = this.#context
    const now = platform.now()
    let nextAtMs = Number.POSITIVE_INFINITY
    for (const address of peerAddresses.all) {
      if ([...this.#attempts].some(({ dialled }) => dialled?.address === address)) continue
      const turnAtMs = this.isBusy ? this.#lastBegunAtMs + NEXT_ADDRESS_MS : now
      const dueAtMs = Math.max(peerAddresses.dueAtMs(address), turnAtMs)
      if (dueAtMs <= now) this.#begin(address, now)
      else nextAtMs = Math.min(nextAtMs, dueAtMs)
    }
    if (nextAtMs === Number.POSITIVE_INFINITY) return
    this.#timer = platform.after(nextAtMs - now, () => {
      this.#timer = null
      if (this.#context.isWanted()) this.seek()
    })
  }

  /** Dials an address that just proved reachable, ignoring the backoff, unless an attempt is already in progress. */
  dialNow(address: string): void {
    if (!this.isBusy) this.#begin(address, this.#context.platform.now())
  }

  /** Handles an established connection by cancelling all other attempts. */
  established(connection: Connection): void {
    this.#attempts.delete(connection)
    if (connection.dialled !== null) this.#context.peerAddresses.reached(connection.dialled.address)
    this.endAttempts()
  }

  /**
   * Handles the end of a dialled connection or attempt. With `hasFallbackMode`, the address is retried in another security
   * mode without backoff.
   */
  ended(connection: Connection, hasFallbackMode: boolean): void {
    const isGivenUp = !this.#attempts.delete(connection) && !connection.wasEstablished
    if (isGivenUp || connection.dialled === null) return
    if (!hasFallbackMode) this.#context.peerAddresses.failed(connection.dialled.address, connection.livedMs)
    // The next address can be tried immediately.
    this.#lastBegunAtMs = Number.NEGATIVE_INFINITY
    this.stopWaiting()
  }

  /** Cancels all attempts, or only those whose address matches `isUseless`. */
  endAttempts(isUseless: (address: string) => boolean = () => true): void {
    for (const attempt of [...this.#attempts]) {
      if (attempt.dialled === null || !isUseless(attempt.dialled.address)) continue
      this.#attempts.delete(attempt)
      attempt.close({ status: 'closed', counter: null, reason: 'it is not needed any more' })
    }
  }

  stopWaiting(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #begin(address: string, now: number): void {
    const attempt = this.#context.dial(address)
    if (attempt === null) return this.#context.peerAddresses.failed(address, 0)
    this.#attempts.add(attempt)
    this.#lastBegunAtMs = now
  }
}
