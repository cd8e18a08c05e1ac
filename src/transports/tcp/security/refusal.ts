// The reason for refusing a connection during its handshake or hello, and the counter that records it.
import type { TcpCounters } from '../counters.js'

export class Refusal extends Error {
  readonly counter: keyof TcpCounters
  /** Key by which warnings are rate-limited. Several kinds may share a counter. */
  readonly kind: string

  constructor(counter: keyof TcpCounters, reason: string, kind: string = counter) {
    super(reason)
    this.counter = counter
    this.kind = kind
  }
}
