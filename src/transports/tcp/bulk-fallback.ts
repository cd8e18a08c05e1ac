// Flow control for bulk messages on a connection that is shared with control messages. It limits the bulk bytes in
// flight, so that control is never delayed for long (H94). It also holds back bulk messages on another connection until
// these have arrived, because a leader rejects a forwarded proposal that overtook an earlier one (H115).
import type { Connection } from './connection.js'
import { MAX_SHARED_BULK_BYTES, MOVE_PATIENCE_MS } from './limits.js'

export class BulkFallback {
  readonly #now: () => number
  readonly #onRoom: () => void
  #way: Connection | null = null
  /** Bytes sent that the peer has not yet confirmed. */
  #bytes = 0
  #askedAtMs = 0
  #isAsking = false

  /** `onRoom` is called when more data may be sent. */
  constructor(now: () => number, onRoom: () => void) {
    this.#now = now
    this.#onRoom = onRoom
  }

  /**
   * Whether no bulk data is in flight on a shared connection: the peer has confirmed it, or the connection has ended.
   */
  get isOver(): boolean {
    return this.#bytes === 0 || this.#way === null || !this.#way.isEstablished
  }

  /**
   * Returns whether a message of this size may be sent on the connection `way` now. `isShared` means that control
   * messages use it too.
   */
  admits(way: Connection, bytes: number, isShared: boolean): boolean {
    if (this.isOver) return true
    // An unresponsive connection must not block a newer one indefinitely.
    if (this.#way !== way) return this.#now() - this.#askedAtMs > MOVE_PATIENCE_MS
    return !isShared || this.#bytes + bytes <= MAX_SHARED_BULK_BYTES
  }

  /** Records a bulk message sent on a connection shared with control messages. */
  sent(way: Connection, bytes: number): void {
    if (this.#way !== way) {
      this.#way = way
      this.#bytes = 0
      this.#isAsking = false
    }
    this.#bytes += bytes
    if (!this.#isAsking) this.#ask(way)
  }

  #ask(way: Connection): void {
    const asked = this.#bytes
    this.#isAsking = true
    this.#askedAtMs = this.#now()
    way.whenReceived(() => {
      if (this.#way !== way) return
      this.#bytes -= asked
      this.#isAsking = false
      if (this.#bytes > 0) this.#ask(way)
      this.#onRoom()
    })
  }
}
