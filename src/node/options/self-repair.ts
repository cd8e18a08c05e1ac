// Internal options that `openCluster` sets on a node that recovers from a lost or corrupt disk by itself (H49, H88). Not
// part of the public API: a plain `RaftNode` doesn't repair itself.

/** Key of `SelfRepair` in the options of a RaftNode. */
export const SELF_REPAIR: unique symbol = Symbol.for('helios-raft/healing')

export interface SelfRepair {
  /**
   * Whether startup reads all entries that the state machine will need. Corruption found only at runtime would stop the
   * node after every restart.
   */
  readonly checksLog: boolean
  /** Whether a directory was quarantined, which means that a cluster exists even if the store knows of none. */
  readonly hasLostData: boolean
  /**
   * Instructions for the operator, for when this node has created a duplicate cluster: how to move the node to the
   * other cluster with the same id.
   */
  readonly rejoinSteps: string
}

const NO_SELF_REPAIR: SelfRepair = {
  checksLog: false,
  hasLostData: false,
  rejoinSteps: 'move its directory elsewhere, start it with join instead of a bootstrap list, and have it added again',
}

export function selfRepairOf(options: object): SelfRepair {
  return { ...NO_SELF_REPAIR, ...(options as { readonly [SELF_REPAIR]?: Partial<SelfRepair> })[SELF_REPAIR] }
}
