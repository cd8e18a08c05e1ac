// The bounds of one search. Everything else is unbounded: messages are reordered, duplicated and lost without limit,
// timers fire at any moment, and writes take any amount of time.
import type { HardState, LogIndex, NodeId, Term } from '../../core/types.js'

/** An initial disk, as an earlier run may have left it. It must not contain committed entries. */
export interface StartDisk {
  readonly hardState: HardState
  /** Terms of the entries, starting at index 1. */
  readonly terms: readonly Term[]
  /** The configuration entries, each with the positions of its voters, in index order. @defaultValue none */
  readonly configurations?: readonly { readonly index: LogIndex; readonly voters: readonly number[] }[]
}

/**
 * The initial state of all runs.
 * - `disks`: each node starts with its disk from the `disks` list. Nodes beyond the end of the list start with an empty
 *   disk.
 * - `led`: the first node is the leader of term 1. All other nodes follow it and hold its committed entries, and its
 *   next heartbeats are in flight.
 * - `elected`: like `disks`, but `leader` has just won an election among `voters` (node indexes), and its first entry
 *   is in flight.
 * - `unfounded`: every store is empty, and the first node may bootstrap the cluster.
 */
export type Start =
  | { readonly type: 'disks'; readonly disks: readonly StartDisk[] }
  | { readonly type: 'led' }
  | { readonly type: 'unfounded' }
  | {
      readonly type: 'elected'
      readonly disks: readonly StartDisk[]
      readonly leader: number
      readonly voters: readonly number[]
    }

export interface Model {
  readonly name: string
  /** One-line description of the model's purpose. */
  readonly description: string
  /** Number of voters. Together with the learners, there are 1 to 5 nodes. */
  readonly voters: number
  /** Number of learners. They come after the voters. */
  readonly learners: number
  readonly start: Start
  /** Highest term for which an election may start. */
  readonly maxTerm: number
  /**
   * Whether the leader of the last term (`maxTerm`) replicates its entries. Even if false, the checker detects at that
   * leader's election whether it lacks a committed entry.
   */
  readonly lastTermReplicates: boolean
  /**
   * Log length at which a leader stops accepting commands. A new leader may still append its initial no-op entry beyond
   * this length.
   */
  readonly maxEntries: number
  /** Maximum number of crashes in one run, across all nodes. */
  readonly crashes: number
  /**
   * The newest state machine version that a node's program supports, per incarnation: the first item applies before any
   * crash, and the last to all remaining incarnations. Leaders query and raise versions. Empty if versions aren't used.
   */
  readonly programs: readonly number[]
  /** Whether a crash may also wipe the disk. The node then starts without a configuration and doesn't vote. */
  readonly wipes: boolean
  /**
   * The nodes whose disk may be rolled back to any earlier state; at most one rollback happens per run. Requires
   * `disks: 'instant'`, because the checker records the commit index that a voter knows when the vote is sent, which a
   * slow disk would delay.
   */
  readonly oldDisks: readonly number[]
  /** Maximum number of linearizable reads in one run, on any node. */
  readonly reads: number
  /**
   * Number of times that all clocks advance together in one run, each time by half a lease duration. A value above 0
   * enables leader leases: leaders request them from voters, a leader with a lease may serve any number of lease reads,
   * and the reads counted by `reads` use the lease if there is one.
   */
  readonly leases: number
  /** The voter sets that may be requested from any leader. At most 16. */
  readonly changes: readonly (readonly number[])[]
  /** Whether the nodes that a change omits stay as learners. @defaultValue false: they are removed */
  readonly demotes?: boolean
  /**
   * Whether changes are requested without `force`, so that the core waits until the future voters have confirmed a
   * heartbeat round. That needs `heartbeats`.
   * @defaultValue false: changes are forced
   */
  readonly confirmsVoterChanges?: boolean
  /** Maximum number of membership changes requested in one run, across all nodes. */
  readonly maxChanges: number
  /** Whether any leader may be asked to transfer leadership to any node, and may abort the transfer, at any time. */
  readonly transfers: boolean
  /** The nodes that take snapshots, at any time, and compact their logs afterwards. */
  readonly snapshotters: readonly number[]
  /** The nodes whose election timer may expire; null for all. */
  readonly candidates: readonly number[] | null
  /**
   * `real`: PreVote messages are sent, and leader stickiness applies. `assumed`: a node that times out gets every
   * pre-vote immediately, with no stickiness, which allows every election that PreVote could allow.
   */
  readonly preVote: 'real' | 'assumed'
  /**
   * When a disk write becomes durable. `slow`: at any later moment, unless a crash loses it first. `instant`: in the
   * same step that issues it.
   */
  readonly disks: 'slow' | 'instant'
  /**
   * Which heartbeats are delivered. `any`: all, and a leader may send one at any time. `beforeLastTerm`: only those of
   * terms below `maxTerm`, since the leader of `maxTerm` can't be replaced anyway. `lost`: none.
   */
  readonly heartbeats: 'any' | 'beforeLastTerm' | 'lost'
  /** Whether a leader resends after waiting long enough for a response. */
  readonly resends: boolean
  /**
   * An optimization: if a node can send a heartbeat or response without changing its state, the search takes that step
   * before any other. No node state is missed, because the packet may still arrive late or never. This greatly reduces
   * the number of distinct network states, but adds unnecessary steps to counterexamples.
   */
  readonly sendsEagerly: boolean
  /** Maximum number of entries in one AppendEntries. */
  readonly appendEntries: number
  /** Maximum number of unacknowledged AppendEntries messages to one peer. */
  readonly inflightMessages: number
  /** Number of states at which the search gives up. */
  readonly maxStates: number
}

/** Maximum number of nodes of a model. All their permutations are tried for symmetry. */
export const MAX_NODES = 5

const NAMES: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e']

/** Returns the total number of voters and learners. */
export function nodeCount({ voters, learners }: Model): number {
  return voters + learners
}

/** Returns the position of the node with this id. */
export function nodeNumber(id: NodeId): number {
  return NAMES.indexOf(id)
}

/** Returns the id of the node at position `node`. */
export function nodeId(node: number): NodeId {
  return NAMES[node] ?? `#${node}`
}
