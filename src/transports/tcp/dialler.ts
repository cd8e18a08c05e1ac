// Looks for a peer on behalf of one lane: tries its places, the likeliest first. A place that neither answers nor
// refuses delays the next one for a moment only, and the first attempt that succeeds ends the others.
import type { Connection } from './connection.js'
import type { Timer } from '../../interfaces/clock.js'
import { NEXT_PLACE_MS } from './limits.js'
import type { PeerAddresses } from './peer-addresses.js'
import type { TcpPlatform } from './platform.js'

export interface DiallerContext {
  readonly platform: Pick<TcpPlatform, 'now' | 'after'>
  readonly places: PeerAddresses
  /** Begins to dial; null when `address` can't be dialled. */
  readonly dial: (address: string) => Connection | null
  /** Whether a connection is still wanted when a pause is over. */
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

  /** Attempts are under way. */
  get isBusy(): boolean {
    return this.#attempts.size > 0
  }

  /** Nothing is under way and nothing will begin by itself. */
  get isIdle(): boolean {
    return !this.isBusy && this.#timer === null
  }

  /** Begins every attempt that is due, and comes back for the others while a connection is wanted. */
  seek(): void {
    if (this.#timer !== null) return
    const { platform, places } = this.#context
    const now = platform.now()
    let nextAtMs = Number.POSITIVE_INFINITY
    for (const address of places.all) {
      if ([...this.#attempts].some(({ dialled }) => dialled?.address === address)) continue
      const turnAtMs = this.isBusy ? this.#lastBegunAtMs + NEXT_PLACE_MS : now
      const dueAtMs = Math.max(places.dueAtMs(address), turnAtMs)
      if (dueAtMs <= now) this.#begin(address, now)
      else nextAtMs = Math.min(nextAtMs, dueAtMs)
    }
    if (nextAtMs === Number.POSITIVE_INFINITY) return
    this.#timer = platform.after(nextAtMs - now, () => {
      this.#timer = null
      if (this.#context.isWanted()) this.seek()
    })
  }

  /** The attempt has become a connection; the others aren't needed. */
  established(connection: Connection): void {
    this.#attempts.delete(connection)
    if (connection.dialled !== null) this.#context.places.reached(connection.dialled.address)
    this.endAttempts()
  }

  /** A connection that was dialled, or an attempt, has ended. `hasOtherWay`: the place need not rest. */
  ended(connection: Connection, hasOtherWay: boolean): void {
    const isGivenUp = !this.#attempts.delete(connection) && !connection.wasEstablished
    if (isGivenUp || connection.dialled === null) return
    if (!hasOtherWay) this.#context.places.failed(connection.dialled.address, connection.livedMs)
    // The next place need not wait for this one.
    this.#lastBegunAtMs = Number.NEGATIVE_INFINITY
    this.stopWaiting()
  }

  /** Gives up attempts, all or those at places that nobody names any more. */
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
    if (attempt === null) return this.#context.places.failed(address, 0)
    this.#attempts.add(attempt)
    this.#lastBegunAtMs = now
  }
}
