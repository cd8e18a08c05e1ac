// The bounds of one search. Everything else is unbounded: messages are reordered, duplicated and lost without limit, timers fire at
// any moment, writes take any time.
import type { HardState, LogIndex, NodeId, Term } from '../../core/types.js'

/** A disk as an earlier run may have left it. None of its entries may be committed. */
export interface StartDisk {
  readonly hardState: HardState
  /** Terms of the entries, from index 1 on. */
  readonly terms: readonly Term[]
  /** Which of the entries are configurations, by their voters' positions; in index order. @defaultValue none */
  readonly configurations?: readonly { readonly index: LogIndex; readonly voters: readonly number[] }[]
}

/**
 * Where the runs begin.
 * - `disks`: every node starts with its disk. Nodes beyond the end of the list start with an empty one.
 * - `led`: the first node leads term 1, all others follow it and hold what it committed, and its next heartbeats are on their way.
 * - `elected`: as `disks`, but `leader` has just won an election among `voters`, by position, and its first entry is on its way.
 * - `unfounded`: every store is empty, and the first node may create the cluster.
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
  /** Its purpose, in one line. */
  readonly description: string
  /** 1 to 5, together with the learners. */
  readonly voters: number
  /** Number of learners. They come after the voters. */
  readonly learners: number
  readonly start: Start
  /** No election for a later term begins. */
  readonly maxTerm: number
  /** If false, nothing arrives from a leader of `maxTerm`. Missing entries are noticed when it is elected. */
  readonly lastTermReplicates: boolean
  /** A leader accepts no command when its log has this length. The no-op that opens a term may still be added. */
  readonly maxEntries: number
  /** Crashes in one run, over all nodes. */
  readonly crashes: number
  /**
   * The newest version of the state machine that a node's program knows, by its life: the first applies before any
   * crash, and the last to all remaining lives. Leaders ask for versions and raise them. Empty: versions aren't used.
   */
  readonly programs: readonly number[]
  /** A crash may also wipe the disk. The node then starts without a configuration and doesn't vote. */
  readonly wipes: boolean
  /**
   * The nodes of which one, once in a run, may restart with any earlier state of its disk. Needs `instant` disks: what a voter knew
   * is recorded when its vote leaves.
   */
  readonly oldDisks: readonly number[]
  /** Linearizable reads in one run, on any node. */
  readonly reads: number
  /**
   * Number of steps that all clocks take together in one run, each half a lease. With any, leaders ask for promises, a leader with a
   * lease may be asked to read any number of times, and `reads` go by lease if there is one.
   */
  readonly leases: number
  /** Sets of voters that any leader may be asked for. At most 16. */
  readonly changes: readonly (readonly number[])[]
  /** Changes that are asked for in one run, over all nodes. */
  readonly maxChanges: number
  /** Any leader may be asked to hand over to any node, and may give up, at any time. */
  readonly transfers: boolean
  /** The nodes that take snapshots, at any time, and compact their logs afterwards. */
  readonly snapshotters: readonly number[]
  /** The nodes whose election timeout may end; null for all. */
  readonly candidates: readonly number[] | null
  /**
   * `real`: PreVote messages are sent, and voters defend their leader. `assumed`: a node that times out gets every
   * pre-vote at once, and no voter defends its leader. That allows every election that PreVote could allow.
   */
  readonly preVote: 'real' | 'assumed'
  /** `slow`: a write becomes durable at any later moment, or is lost in a crash. `instant`: within the step. */
  readonly disks: 'slow' | 'instant'
  /**
   * `any`: one may be due at any time. `beforeLastTerm`: none of `maxTerm` arrives, whose leader no node can replace. `lost`: no
   * heartbeat ever arrives.
   */
  readonly heartbeats: 'any' | 'beforeLastTerm' | 'lost'
  /** Whether a leader that waited long enough for an answer asks again. */
  readonly resends: boolean
  /**
   * A heartbeat or an answer that changes no node is sent before anything else happens. No state of the nodes is missed, because the
   * packet may still arrive late or never. There are far fewer sets of packets, but a counterexample has steps that it doesn't need.
   */
  readonly sendsEagerly: boolean
  /** Maximum number of entries in one AppendEntries. */
  readonly appendEntries: number
  /** Ranges in flight to one peer. */
  readonly inflightMessages: number
  /** The search gives up beyond this limit. */
  readonly maxStates: number
}

/** Maximum number of nodes of a model. All their permutations are tried for symmetry. */
export const MAX_NODES = 5

const NAMES: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e']

/** Voters and learners. */
export function nodeCount({ voters, learners }: Model): number {
  return voters + learners
}

/** Its position. */
export function nodeNumber(id: NodeId): number {
  return NAMES.indexOf(id)
}

/** @param node - its position */
export function nodeId(node: number): NodeId {
  return NAMES[node] ?? `#${node}`
}
