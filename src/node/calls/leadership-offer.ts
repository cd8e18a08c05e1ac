// How `helios-raft/cluster` offers leadership to a voter, which is not part of the node's public API. Unlike the target
// of `transferLeadership(id)`, that voter declines if its state machine is stalled or behind.
import type { NodeId } from '../../core/types.js'

/**
 * Keyed by RaftNode. The function settles like `transferLeadership(to)`, and rejects with RAFT_TIMEOUT if `to`
 * declines.
 */
export const leadershipOfferOfNode: WeakMap<object, (to: NodeId, signal: AbortSignal) => Promise<void>> = new WeakMap()
