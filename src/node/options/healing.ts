// Internal options that `openCluster` sets on a node whose directory it will quarantine if it is corrupt (H88). Not
// part of the public API: a plain `RaftNode` doesn't repair itself.

/** Key of `Healing` in the options of a RaftNode. */
export const HEALING: unique symbol = Symbol.for('helios-raft/healing')

export interface Healing {
  /**
   * Whether startup reads all entries that the state machine will need. Corruption found only at runtime would stop the
   * node after every restart.
   */
  readonly checksLog: boolean
  /** Whether a directory was quarantined, which means that a cluster exists even if the store knows of none. */
  readonly hasLostData: boolean
}

export function healingOf(options: object): Healing {
  return (options as { readonly [HEALING]?: Healing })[HEALING] ?? { checksLog: false, hasLostData: false }
}
