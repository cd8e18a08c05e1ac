// Models the directed links between nodes. Clients and operators can always reach every node, so they see both sides of
// a partition.

export interface Link {
  readonly from: string
  readonly to: string
}

/** A network fault on a set of links. Several may be active at the same time. */
export interface LinkFault {
  readonly links: readonly Link[]
  /** Whether all traffic is silently dropped. */
  readonly isCut: boolean
  /** Added latency, in ms. */
  readonly delayMs: number
}

/** How a node's process is attached to the network. */
export interface NodeAttachment {
  readonly runner: readonly string[]
  readonly detours: Readonly<Record<number, number>>
}

export interface Network {
  place(id: string): NodeAttachment
  /** Applies a network fault and resolves with a function that heals it. */
  injectFault(disturbance: LinkFault): Promise<() => Promise<void>>
  close(): Promise<void>
}
