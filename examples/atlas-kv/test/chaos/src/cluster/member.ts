// Who the nodes are and how they are reached, for clients and faults alike.

export interface Member {
  readonly id: string
  readonly host: string
  readonly resp: number
  readonly raft: number
  readonly http: number
}

/** With what a client or an operator shows who it is. */
export interface Login {
  readonly name: string
  readonly password: string
}
