// An action on the cluster, as data. A run is defined by its scene, seed and actions, so it can be replayed up to any
// point.
import type { NodeId } from 'helios-raft/core'

export type ClusterAction =
  | { readonly type: 'restart' | 'timeout' | 'snapshot'; readonly node: NodeId }
  /** With `takesMessages`, the node's in-flight messages are lost too. */
  | { readonly type: 'kill'; readonly node: NodeId; readonly takesMessages?: boolean }
  /** A client sends a command to this node, or to the current leader. */
  | { readonly type: 'propose'; readonly command: string; readonly node: NodeId | 'leader' }
  /** Cuts the links between the groups. Earlier cuts remain, as in the simulator, unless `replacesCuts` is set. */
  | { readonly type: 'partition'; readonly groups: readonly (readonly NodeId[])[]; readonly replacesCuts?: boolean }
  | { readonly type: 'cut'; readonly from: NodeId; readonly to: NodeId }
  /** Ends every partition, cut and slowdown. */
  | { readonly type: 'heal' }
  /** Sets the latency of messages to and from this node, in ms. */
  | { readonly type: 'slow'; readonly node: NodeId; readonly latencyMs: number }
  /** Sets the latency between two nodes, in ms. */
  | { readonly type: 'slowLink'; readonly nodes: readonly [NodeId, NodeId]; readonly latencyMs: number }
