// Faults as data, so that a test can print, keep and replay them. `inject.ts` carries them out.
import type { NodeId } from '../../core/types.js'

/** How a change of the membership is asked for: at the node `via`, else at the leader, else at any node that runs. */
export interface Asked {
  readonly via?: NodeId
  /** @defaultValue 20 election timeouts */
  readonly timeoutMs?: number
}

/** A change of the membership. */
export type ChangeFault = Extract<FaultKind, { type: 'add' | 'promote' | 'demote' | 'remove' | 'members' }>

/** What can happen to a simulated cluster. `leader` means the node that leads at that moment. */
export type FaultKind =
  /** Starts a node that is down. A full disk has space again. */
  | { readonly type: 'restart'; readonly node: NodeId | 'leader' }
  /** Kills a node at once, or in place of the effect (a message sent, a write begun) that follows the next `afterEffects`. */
  | { readonly type: 'crash'; readonly node: NodeId | 'leader'; readonly afterEffects?: number }
  /** Until the node is restarted: `failWrite` fails one write, `fullDisk` fails all of them, `hangDisk` lets none end. */
  | { readonly type: 'hangDisk' | 'failWrite' | 'fullDisk'; readonly node: NodeId | 'leader' }
  /** Damages a durable entry for good. Does nothing if the other nodes aren't enough to go on. */
  | { readonly type: 'rotDisk'; readonly node: NodeId | 'leader' }
  /**
   * Kills the process and empties its disk. `restart` brings the node back with a new store, which the other members refuse until
   * the node is removed and added again. Does nothing if the other nodes aren't enough to go on.
   */
  | { readonly type: 'wipe'; readonly node: NodeId | 'leader' }
  /** Copies all that is durable on its disk, for `putBack`. The node notices nothing. */
  | { readonly type: 'copyDisk'; readonly node: NodeId | 'leader' }
  /**
   * Kills the process and replaces its disk by the latest copy; `restart` brings the node back. The disk stays as it is without a
   * copy, or if that would be more than the one old disk that a cluster bears.
   */
  | { readonly type: 'putBack'; readonly node: NodeId | 'leader' }
  /** Sets how many ms its monotonic clock counts in one ms of the simulation, from 0.9 to 1.1 (`maxClockDriftRatio` between two nodes). */
  | { readonly type: 'clockRate'; readonly node: NodeId; readonly ratio: number }
  /** Its wall clock jumps, and is ahead by that from now on, ms; behind if negative, right again with 0. */
  | { readonly type: 'wallClock'; readonly node: NodeId | 'leader'; readonly aheadMs: number }
  /** Holds back all messages in one direction; then they arrive together. */
  | { readonly type: 'clog'; readonly from: NodeId; readonly to: NodeId; readonly forMs: number }
  /** For a while its line carries only so much in each direction: 1,000 is 1 Mbit/s. Entries and snapshots queue up on it. */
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
  /** Makes a learner a voter, a voter a learner, or removes a member. The process of a removed member goes on. */
  | ({ readonly type: 'promote' | 'demote' | 'remove'; readonly node: NodeId | 'leader' } & Asked)
  /** Makes these nodes the only members. Nodes that don't exist yet are started. */
  | ({ readonly type: 'members'; readonly voters: readonly NodeId[]; readonly learners?: readonly NodeId[] } & Asked)
  /** Nothing reaches the process for a while, then everything at once. */
  | { readonly type: 'pause'; readonly node: NodeId | 'leader'; readonly forMs: number }
  /** As `pause`, but the monotonic clock stands still meanwhile, as on a suspended machine. */
  | { readonly type: 'suspend'; readonly node: NodeId | 'leader'; readonly forMs: number }
  /** Ends a pause early. */
  | { readonly type: 'resume'; readonly node: NodeId }
  /** Only nodes of one group reach each other. */
  | { readonly type: 'partition'; readonly groups: readonly (readonly NodeId[])[] }
  /** Cuts one direction. */
  | { readonly type: 'cut'; readonly from: NodeId; readonly to: NodeId }
  /** Ends every partition, cut and slow line, and what is wrong with addresses. */
  | { readonly type: 'heal' }
  /** Ends the connection between two nodes. Both ends notice. */
  | { readonly type: 'reset'; readonly nodes: readonly [NodeId, NodeId] }
  /**
   * For a while nobody answers at the address of the node (`silent`), its name doesn't resolve (`unknown`), or another node answers
   * there (`taken`). Open connections live on.
   */
  | {
      readonly type: 'address'
      readonly node: NodeId
      readonly is: 'silent' | 'unknown' | 'taken'
      readonly forMs: number
    }
  /** Until `heal`, messages of more bytes get neither to the node nor from it, as with a wrong MTU. */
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
      /** Share of messages that arrive damaged and end their connection. @defaultValue 0 */
      readonly damageRatio?: number
    }

/** A record, so that the compiler asks for each type of `FaultKind`. */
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

/** Every type of fault that there is. */
export const FAULT_TYPES: readonly FaultKind['type'][] = Object.freeze(Object.keys(TYPES) as FaultKind['type'][])

/** A fault and when it happens, ms of the simulation. */
export type Fault = { readonly atMs: number } & FaultKind

/** What happens to a simulated cluster, and when. */
export interface FaultPlan {
  /** In any order. */
  readonly faults: readonly Fault[]
}

/** Options of every node of a simulated cluster. They mean what they mean for a RaftNode. */
export type ClusterOptions = {
  /** How long a node waits for a leader before it campaigns, ms. */
  readonly electionTimeoutMs?: number | undefined
  /** How often a leader sends heartbeats, ms. */
  readonly heartbeatIntervalMs?: number | undefined
  /** How long a write may take before a leader hands over. */
  readonly storageStallMs?: number | undefined
  /** Bounds of queues, buffers and messages. */
  readonly limits?: import('../../node/options/limits.js').Limits | undefined
  /** When snapshots are taken, and how much of the log is kept behind them. */
  readonly snapshot?: import('../../node/options/snapshot-policy.js').SnapshotPolicy | undefined
}

/** How large a simulated cluster is, and how its nodes are set. */
export interface ClusterShape {
  /** 1 to 7. */
  readonly voters: number
  /** Their ids follow those of the voters. Together there are at most 7. @defaultValue 0 */
  readonly learners?: number | undefined
  /** Options of every node. */
  readonly options: ClusterOptions
}
