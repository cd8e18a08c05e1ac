// The links between the nodes, each in one direction. Clients and operators reach every node at all times: they see both sides of a
// partition.

export interface Link {
  readonly from: string
  readonly to: string
}

/** What a fault does to some links until it ends. Several may be in force at once. */
export interface Disturbance {
  readonly links: readonly Link[]
  /** Nothing arrives, and nobody is told. */
  readonly isCut: boolean
  /** What arrives comes so much later, ms. */
  readonly delayMs: number
}

/** How one node is put into it. */
export interface Place {
  readonly runner: readonly string[]
  readonly detours: Readonly<Record<number, number>>
}

export interface Network {
  place(id: string): Place
  /** Returns what ends it. */
  disturb(disturbance: Disturbance): Promise<() => Promise<void>>
  close(): Promise<void>
}
