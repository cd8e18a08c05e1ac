// The state machine's versions in the status of a node.
import type { NodeId } from '../../core/types.js'
import type { PartVersion } from '../replicated/part-versions.js'

/** The version of the state machine on one node, and what delays the next one. */
export interface StateVersionStatus {
  /** The version by which this node applies the next command. `configuration.stateVersion` may be ahead of it. */
  readonly inForce: number
  /** The newest version that this node's program supports. */
  readonly newest: number
  /** The versions of each part of a combined state machine; empty for any other. */
  readonly parts: readonly PartVersion[]
  /**
   * The members that hold an upgrade back. Only the leader lists those that don't accept a version that another member
   * wants, because they are outdated, down or limited by `maxVersion`. A node whose `LevelState` has an `execute` lists
   * those that have none.
   */
  readonly heldBackBy: readonly NodeId[]
  /** How long `heldBackBy` has listed a member, in ms. Absent while it is empty. */
  readonly heldBackMs?: number | undefined
}
