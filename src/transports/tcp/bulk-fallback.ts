// Bulk on a connection that control uses too. Little of it is on its way at a time, so that control never waits long
// behind it (H94). And what goes elsewhere later waits until this has arrived, because a leader refuses a forwarded
// proposal that has overtaken an earlier one (H115).
import type { Connection } from './connection.js'
import { MAX_SHARED_BULK_BYTES, MOVE_PATIENCE_MS } from './limits.js'

export class BulkFallback {
  readonly #now: () => number
  readonly #onRoom: () => void
  #way: Connection | null = null
  /** Bytes that the peer has not confirmed. */
  #bytes = 0
  #askedAtMs = 0
  #isAsking = false

  /** `onRoom` is called when more may leave. */
  constructor(now: () => number, onRoom: () => void) {
    this.#now = now
    this.#onRoom = onRoom
  }

  /** Whether nothing that took one is on its way: the peer has it, or the connection ended first. */
  get isOver(): boolean {
    return this.#bytes === 0 || this.#way === null || !this.#way.isEstablished
  }

  /** Whether a message of that size may leave on `way` now. `isShared`: control uses it too. */
  admits(way: Connection, bytes: number, isShared: boolean): boolean {
    if (this.isOver) return true
    // A connection that doesn't answer must not hold up one that was established since.
    if (this.#way !== way) return this.#now() - this.#askedAtMs > MOVE_PATIENCE_MS
    return !isShared || this.#bytes + bytes <= MAX_SHARED_BULK_BYTES
  }

  /** A message has left on a connection that control uses too. */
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
