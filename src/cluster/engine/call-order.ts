// Keeps a process's calls in order when the process has to register with the cluster again, for example after it was
// declared dead. The client session orders calls only within one registration. When a registration ends, its pending
// calls are resent in the next registration, and newer calls must not overtake them.
import type { Registration } from './liveness.js'
import type { Waiters } from './waiters.js'

/** A call's node in the linked list of this process's unsettled calls. */
export interface Position {
  earlier: Position | null
  later: Position | null
  /** The registration in which the call was last sent. */
  sentIn: Registration | null
  /**
   * Whether the command is for the application's state machine. Such a command is applied even if the sender's
   * registration has ended.
   */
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

  /**
   * Appends a call to the list of unsettled calls. The returned position is also the key (topic) under which the
   * waiting call is woken.
   */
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
    // Without a valid lease, this process's registration may have ended. An earlier command for the cluster's state
    // would then be refused, but this command for the application's state machine would still be applied, out of order.
    return !isForeign || earlier.isForeign || this.#lease.isValid
  }

  sent(position: Position, registration: Registration): void {
    position.sentIn = registration
    if (position.later !== null) this.#waiters.changed(position.later)
  }

  /** Removes a call from the list of unsettled calls. Idempotent. */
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
