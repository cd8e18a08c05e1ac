// How `helios-raft/cluster` accesses the channels of a node, which are not part of the node's public API.
import type { Channels } from './channels.js'

/** Keyed by RaftNode. The function throws RAFT_STOPPED unless that node is running. */
export const channelsOfNode: WeakMap<object, () => Channels> = new WeakMap()
