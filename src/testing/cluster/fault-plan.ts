// Faults as data, so that a test can print, keep and replay them. `inject.ts` carries them out.
import type { NodeId } from '../../core/types.js'

/** How a membership change is requested: at the node `via`, otherwise at the leader, otherwise at any running node. */
export interface Asked {
  readonly via?: NodeId
  /** @defaultValue 20 election timeouts */
  readonly timeoutMs?: number
}

/** A membership change. */
export type ChangeFault = Extract<FaultKind, { type: 'add' | 'promote' | 'demote' | 'remove' | 'members' }>

/** What can happen to a simulated cluster. `leader` means the node that leads at that moment. */
export type FaultKind =
  /** Starts a node that is down. A full disk has space again. */
  | { readonly type: 'restart'; readonly node: NodeId | 'leader' }
  /** Kills a node at once, or in place of the effect (a message sent, a write begun) after the next `afterEffects`. */
  | { readonly type: 'crash'; readonly node: NodeId | 'leader'; readonly afterEffects?: number }
  /** Until the node restarts: `failWrite` fails one write, `fullDisk` fails them all, `hangDisk` makes them hang. */
  | { readonly type: 'hangDisk' | 'failWrite' | 'fullDisk'; readonly node: NodeId | 'leader' }
  /** Permanently damages a durable entry. Does nothing if the cluster couldn't continue with the other nodes. */
  | { readonly type: 'rotDisk'; readonly node: NodeId | 'leader' }
  /**
   * Kills the process and empties its disk. `restart` brings the node back with a new store, which the other members
   * refuse until the node is removed and added again. Does nothing if the cluster couldn't continue with the other
   * nodes.
   */
  | { readonly type: 'wipe'; readonly node: NodeId | 'leader' }
  /** Copies everything that is durable on its disk, for `putBack`. The node notices nothing. */
  | { readonly type: 'copyDisk'; readonly node: NodeId | 'leader' }
  /**
   * Kills the process and replaces its disk with the latest copy; `restart` brings the node back. The disk is left
   * unchanged if there is no copy, or if the cluster would have more than the one old disk that it tolerates.
   */
  | { readonly type: 'putBack'; readonly node: NodeId | 'leader' }
  /** Sets how many ms its monotonic clock counts in one ms of the simulation, from 0.9 to 1.1 (`maxClockDriftRatio` between two nodes). */
  | { readonly type: 'clockRate'; readonly node: NodeId; readonly ratio: number }
  /** Sets its wall clock ahead by this many ms from now on. A negative value sets it back, and 0 corrects it. */
  | { readonly type: 'wallClock'; readonly node: NodeId | 'leader'; readonly aheadMs: number }
  /** Holds back all messages in one direction; then they arrive together. */
  | { readonly type: 'clog'; readonly from: NodeId; readonly to: NodeId; readonly forMs: number }
  /** Limits its bandwidth in each direction for a while: 1,000 is 1 Mbit/s. Entries and snapshots queue up. */
  | { readonly type: 'slowLine'; readonly node: NodeId; readonly kbitPerSecond: number; readonly forMs: number }
  /** A node of another cluster, or of another version, connects. */
  | { readonly type: 'stranger'; readonly node: NodeId | 'leader' }
  /** A graceful stop; `restart` brings the node back. */
  | { readonly type: 'stop'; readonly node: NodeId | 'leader' }
  /** Asks a leader to hand over to `to`, or to the best voter. A node that doesn't lead refuses. */
  | { readonly type: 'transfer'; readonly node: NodeId | 'leader'; readonly to?: NodeId }
  /** Asks a node for a snapshot of its state. */
  | { readonly type: 'snapshot'; readonly node: NodeId | 'leader' }
  /** Adds a node as a member. A node that doesn't exist yet is started, without a bootstrap list. */
  | ({ readonly type: 'add'; readonly node: NodeId; readonly suffrage?: 'voter' | 'learner' } & Asked)
  /** Makes a learner a voter, a voter a learner, or removes a member. The process of a removed member keeps running. */
  | ({ readonly type: 'promote' | 'demote' | 'remove'; readonly node: NodeId | 'leader' } & Asked)
  /** Makes these nodes the only members. Nodes that don't exist yet are started. */
  | ({ readonly type: 'members'; readonly voters: readonly NodeId[]; readonly learners?: readonly NodeId[] } & Asked)
  /** Nothing reaches the process for a while, then everything at once. */
  | { readonly type: 'pause'; readonly node: NodeId | 'leader'; readonly forMs: number }
  /** Like `pause`, but the monotonic clock stops too, as on a suspended machine. */
  | { readonly type: 'suspend'; readonly node: NodeId | 'leader'; readonly forMs: number }
  /** Ends a pause early. */
  | { readonly type: 'resume'; readonly node: NodeId }
  /** Only nodes in the same group can reach each other. */
  | { readonly type: 'partition'; readonly groups: readonly (readonly NodeId[])[] }
  /** Cuts one direction. */
  | { readonly type: 'cut'; readonly from: NodeId; readonly to: NodeId }
  /** Ends every partition, cut and slow line, and every address fault. */
  | { readonly type: 'heal' }
  /** Ends the connection between two nodes. Both ends notice. */
  | { readonly type: 'reset'; readonly nodes: readonly [NodeId, NodeId] }
  /**
   * For a while nothing answers at the node's address (`silent`), its name doesn't resolve (`unknown`), or another node
   * answers there (`taken`). Open connections stay open.
   */
  | {
      readonly type: 'address'
      readonly node: NodeId
      readonly is: 'silent' | 'unknown' | 'taken'
      readonly forMs: number
    }
  /** Until `heal`, larger messages can't reach or leave the node, as with a wrong MTU. */
  | { readonly type: 'narrowPort'; readonly node: NodeId | 'leader'; readonly maxBytes: number }
  /** Sets how long writes take from now on. */
  | {
      readonly type: 'slowDisk'
      readonly node: NodeId | 'leader'
      readonly writeMs: readonly [min: number, max: number]
    }
  /** Sets what all links do from now on. */
  | {
      readonly type: 'link'
      readonly lossRatio: number
      readonly duplicateRatio: number
      readonly latencyMs: readonly [min: number, max: number]
      /** Fraction of messages that arrive damaged and end their connection. @defaultValue 0 */
      readonly damageRatio?: number
    }

/** A record, so that the compiler requires every type of `FaultKind`. */
const TYPES: Readonly<Record<FaultKind['type'], true>> = {
  crash: true,
  restart: true,
  stop: true,
  transfer: true,
  snapshot: true,
  add: true,
  promote: true,
  demote: true,
  remove: true,
  members: true,
  pause: true,
  suspend: true,
  resume: true,
  partition: true,
  cut: true,
  heal: true,
  reset: true,
  link: true,
  narrowPort: true,
  slowDisk: true,
  failWrite: true,
  hangDisk: true,
  fullDisk: true,
  rotDisk: true,
  wipe: true,
  copyDisk: true,
  putBack: true,
  clockRate: true,
  wallClock: true,
  clog: true,
  slowLine: true,
  address: true,
  stranger: true,
}

/** Every fault type. */
export const FAULT_TYPES: readonly FaultKind['type'][] = Object.freeze(Object.keys(TYPES) as FaultKind['type'][])

/** A fault and when it happens, in simulated ms. */
export type Fault = { readonly atMs: number } & FaultKind

/** What happens to a simulated cluster, and when. */
export interface FaultPlan {
  /** In any order. */
  readonly faults: readonly Fault[]
}

/** Options of every node of a simulated cluster. They have the same meaning as for a RaftNode. */
export type ClusterOptions = {
  /** How long a node waits for a leader before it campaigns, in ms. */
  readonly electionTimeoutMs?: number | undefined
  /** How often a leader sends heartbeats, in ms. */
  readonly heartbeatIntervalMs?: number | undefined
  /** How long a write may take before a leader hands over. */
  readonly storageStallMs?: number | undefined
  /** Limits on queues, buffers and messages. */
  readonly limits?: import('../../node/options/limits.js').Limits | undefined
  /** When snapshots are taken, and how much of the log is kept after compaction. */
  readonly snapshot?: import('../../node/options/snapshot-policy.js').SnapshotPolicy | undefined
}

/** How large a simulated cluster is, and how its nodes are configured. */
export interface ClusterShape {
  /** 1 to 7. */
  readonly voters: number
  /** Their ids follow those of the voters. Together there are at most 7. @defaultValue 0 */
  readonly learners?: number | undefined
  /** Options of every node. */
  readonly options: ClusterOptions
}
