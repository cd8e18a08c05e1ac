// How `helios-raft/cluster` gets at the channels of a node, which are no part of the node's public API.
import type { Channels } from './channels.js'

/** By RaftNode. The function throws RAFT_STOPPED unless that node runs. */
export const channelsOfNode: WeakMap<object, () => Channels> = new WeakMap()
