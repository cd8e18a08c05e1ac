// Flow control for bulk messages, such as log entries, while they share a connection with control messages, such as
// heartbeats. It limits the bulk bytes in flight, so that control messages are never delayed for long (H94). It also
// keeps bulk messages from switching to another connection until those on the shared one have arrived, because a leader
// rejects a forwarded proposal that overtook an earlier one (H115).
import type { Connection } from './connection.js'
import { MAX_SHARED_BULK_BYTES, BULK_SWITCH_TIMEOUT_MS } from './limits.js'

export class BulkFallback {
  readonly #now: () => number
  readonly #onCapacity: () => void
  #connection: Connection | null = null
  /** Bytes sent that the peer has not yet confirmed. */
  #bytes = 0
  #askedAtMs = 0
  #isAsking = false

  /** `onCapacity` is called when more data may be sent. */
  constructor(now: () => number, onCapacity: () => void) {
    this.#now = now
    this.#onCapacity = onCapacity
  }

  /**
   * Whether all bulk messages sent on a connection shared with control messages are done: either the peer has confirmed
   * receiving them, or the connection has ended.
   */
  get isDrained(): boolean {
    return this.#bytes === 0 || this.#connection === null || !this.#connection.isEstablished
  }

  /**
   * Returns whether a bulk message of this size may be sent on `connection` now. `isShared` means that control messages
   * use that connection too.
   */
  admits(connection: Connection, bytes: number, isShared: boolean): boolean {
    if (this.isDrained) return true
    // Wait for the data on the old connection only up to a timeout, so that an unresponsive connection can't block its
    // replacement forever.
    if (this.#connection !== connection) return this.#now() - this.#askedAtMs > BULK_SWITCH_TIMEOUT_MS
    return !isShared || this.#bytes + bytes <= MAX_SHARED_BULK_BYTES
  }

  /** Records a bulk message sent on a connection shared with control messages. */
  sent(connection: Connection, bytes: number): void {
    if (this.#connection !== connection) {
      this.#connection = connection
      this.#bytes = 0
      this.#isAsking = false
    }
    this.#bytes += bytes
    if (!this.#isAsking) this.#requestConfirmation(connection)
  }

  #requestConfirmation(connection: Connection): void {
    const asked = this.#bytes
    this.#isAsking = true
    this.#askedAtMs = this.#now()
    connection.whenReceived(() => {
      if (this.#connection !== connection) return
      this.#bytes -= asked
      this.#isAsking = false
      if (this.#bytes > 0) this.#requestConfirmation(connection)
      this.#onCapacity()
    })
  }
}
