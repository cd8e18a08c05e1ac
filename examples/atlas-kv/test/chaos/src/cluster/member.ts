// Node identities, addresses and credentials, shared by the clients and the fault injector.
import type { Trust } from '../../../../dist/net/outbound.js'

export interface Member {
  readonly id: string
  readonly host: string
  readonly resp: number
  readonly raft: number
  readonly http: number
  /** Client TLS settings, or null if the node's ports don't use TLS. */
  readonly trust: Trust | null
}

/** Credentials of a client or an operator. */
export interface Login {
  readonly name: string
  readonly password: string
}
