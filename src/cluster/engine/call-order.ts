// Keeps the calls of a process in order across its registrations. The session orders the calls of one registration. When
// that ends, its calls are sent again in the next one, and a later call must not get there first.
import type { Registration } from './liveness.js'
import type { Waiters } from './waiters.js'

/** A call's position among the unsettled calls. */
export interface Position {
  earlier: Position | null
  later: Position | null
  /** The registration in which the call was last sent. */
  sentIn: Registration | null
  /** Whether the command is for the application's state machine, which applies it even if the registration has ended. */
  readonly isForeign: boolean
}

export class CallOrder {
  readonly #waiters: Waiters
  readonly #lease: { readonly isValid: boolean }
  #last: Position | null = null

  constructor({ waiters, lease }: { readonly waiters: Waiters; readonly lease: { readonly isValid: boolean } }) {
    this.#waiters = waiters
    this.#lease = lease
  }

  /** Adds a call after all others. Its position is the topic on which it is woken. */
  enter(isForeign: boolean): Position {
    const position: Position = { earlier: this.#last, later: null, sentIn: null, isForeign }
    if (this.#last !== null) this.#last.later = position
    this.#last = position
    return position
  }

  /** Returns whether every earlier call has settled or was sent in this registration. */
  maySend({ earlier, isForeign }: Position, registration: Registration): boolean {
    if (earlier === null) return true
    if (earlier.sentIn !== registration) return false
    // Without a lease the registration may have ended. The earlier command would then be refused, and this one applied.
    return !isForeign || earlier.isForeign || this.#lease.isValid
  }

  sent(position: Position, registration: Registration): void {
    position.sentIn = registration
    if (position.later !== null) this.#waiters.changed(position.later)
  }

  /** Removes a call. Idempotent. */
  leave(position: Position): void {
    const { earlier, later } = position
    if (earlier !== null) earlier.later = later
    if (this.#last === position) this.#last = earlier
    position.earlier = null
    position.later = null
    if (later === null) return
    later.earlier = earlier
    this.#waiters.changed(later)
  }
}
