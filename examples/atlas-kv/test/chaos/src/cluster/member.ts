// Who the nodes are and how they are reached, for clients and faults alike.
import type { Trust } from '../../../../dist/doors/outbound.js'

export interface Member {
  readonly id: string
  readonly host: string
  readonly resp: number
  readonly raft: number
  readonly http: number
  /** Null: its ports have no TLS. */
  readonly trust: Trust | null
}

/** With what a client or an operator shows who it is. */
export interface Login {
  readonly name: string
  readonly password: string
}
