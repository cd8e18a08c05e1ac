// What `openCluster` requires of a node whose folder it will set aside if it is damaged (H88). Not part of the public API: a `RaftNode`
// doesn't heal itself.

/** Key of `Healing` in the options of a RaftNode. */
export const HEALING: unique symbol = Symbol.for('helios-raft/healing')

export interface Healing {
  /** The start reads all entries that the state machine will need. Damage that was only found while running would stop the node after every start. */
  readonly checksLog: boolean
  /** A folder was set aside: there is a cluster, even if the store knows none. */
  readonly hasLostData: boolean
}

export function healingOf(options: object): Healing {
  return (options as { readonly [HEALING]?: Healing })[HEALING] ?? { checksLog: false, hasLostData: false }
}
