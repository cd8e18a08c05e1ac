// What `openCluster` asks of a node whose folder it sets aside if that is damaged (H88). Not part of the public API: a `RaftNode` alone
// heals nothing.

/** Key of `Healing` in the options of a RaftNode. */
export const HEALING: unique symbol = Symbol.for('helios-raft/healing')

export interface Healing {
  /** The start reads all entries that the state machine will need. Damage that only a running node met would end it after each start. */
  readonly checksLog: boolean
  /** A folder was set aside: there is a cluster, even if the store knows none. */
  readonly hasLostData: boolean
}

export function healingOf(options: object): Healing {
  return (options as { readonly [HEALING]?: Healing })[HEALING] ?? { checksLog: false, hasLostData: false }
}
