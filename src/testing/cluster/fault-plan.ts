// Faults as plain data, so that a test can print, store and replay them. `inject.ts` injects them.
import type { NodeId } from '../../core/types.js'

/**
 * Options of a membership change. The request goes to the node `via`, otherwise to the leader, otherwise to any running
 * node.
 */
export interface Asked {
  readonly via?: NodeId
  /** Timeout of the membership change, in ms. @defaultValue 20 election timeouts */
  readonly timeoutMs?: number
}

/** A fault that requests a membership change. */
export type ChangeFault = Extract<FaultKind, { type: 'add' | 'promote' | 'demote' | 'remove' | 'members' }>

/** A fault that can be injected into a simulated cluster. `leader` selects the node that is leader at that moment. */
export type FaultKind =
  /** Starts a node that is down, and frees space on its disk if it is full. */
  | { readonly type: 'restart'; readonly node: NodeId | 'leader' }
  /**
   * Kills a node immediately. If `afterEffects` is set, the node first performs that many more message sends or disk
   * writes, and is killed just before the next one.
   */
  | { readonly type: 'crash'; readonly node: NodeId | 'leader'; readonly afterEffects?: number }
  /** Until the node restarts: `failWrite` fails one write, `fullDisk` fails them all, `hangDisk` makes them hang. */
  | { readonly type: 'hangDisk' | 'failWrite' | 'fullDisk'; readonly node: NodeId | 'leader' }
  /** Permanently corrupts a durable entry. Does nothing if the remaining nodes could not make progress. */
  | { readonly type: 'rotDisk'; readonly node: NodeId | 'leader' }
  /**
   * Kills the process and erases its disk. `restart` brings the node back with a new store, which the other members
   * reject until the node is removed and re-added. Does nothing if the remaining nodes could not make progress.
   */
  | { readonly type: 'wipe'; readonly node: NodeId | 'leader' }
  /** Copies the durable contents of the node's disk, for a later `putBack`. The node is unaffected. */
  | { readonly type: 'copyDisk'; readonly node: NodeId | 'leader' }
  /**
   * Kills the process and rolls its disk back to the latest `copyDisk`; `restart` brings the node back. The disk is
   * left unchanged if there is no copy, or if the cluster could not tolerate the rollback: it tolerates only one
   * rolled-back disk at a time.
   */
  | { readonly type: 'putBack'; readonly node: NodeId | 'leader' }
  /**
   * Sets the rate of the node's monotonic clock, in ms per simulated ms, from 0.9 to 1.1 (`maxClockDriftRatio` between
   * two nodes).
   */
  | { readonly type: 'clockRate'; readonly node: NodeId; readonly ratio: number }
  /** Offsets the node's wall clock by `aheadMs` from now on. A negative value sets it back, and 0 corrects it. */
  | { readonly type: 'wallClock'; readonly node: NodeId | 'leader'; readonly aheadMs: number }
  /** Holds back all messages in one direction for `forMs`, then delivers them in a burst. */
  | { readonly type: 'clog'; readonly from: NodeId; readonly to: NodeId; readonly forMs: number }
  /** Limits the node's bandwidth in each direction for `forMs`; 1,000 is 1 Mbit/s. Entries and snapshots queue up. */
  | { readonly type: 'slowLine'; readonly node: NodeId; readonly kbitPerSecond: number; readonly forMs: number }
  /** Simulates a connection from a node of another cluster or with an unsupported protocol version. */
  | { readonly type: 'stranger'; readonly node: NodeId | 'leader' }
  /** Stops the node gracefully; `restart` brings it back. */
  | { readonly type: 'stop'; readonly node: NodeId | 'leader' }
  /**
   * Asks a leader to transfer leadership to `to`, or to the best voter. A node that is not the leader rejects the
   * request.
   */
  | { readonly type: 'transfer'; readonly node: NodeId | 'leader'; readonly to?: NodeId }
  /** Asks a node to take a snapshot. */
  | { readonly type: 'snapshot'; readonly node: NodeId | 'leader' }
  /**
   * Raises the `maxVersion` that `cluster.options` gave the nodes, by default to Infinity. The new state machine version
   * takes effect once the leader has heard from every member.
   */
  | { readonly type: 'upgrade'; readonly maxVersion?: number }
  /** Adds a node as a member. A node that doesn't exist yet is started, without a bootstrap list. */
  | ({ readonly type: 'add'; readonly node: NodeId; readonly suffrage?: 'voter' | 'learner' } & Asked)
  /** Promotes a learner, demotes a voter, or removes a member. The process of a removed member keeps running. */
  | ({ readonly type: 'promote' | 'demote' | 'remove'; readonly node: NodeId | 'leader' } & Asked)
  /** Makes these nodes the only members. Nodes that don't exist yet are started. */
  | ({ readonly type: 'members'; readonly voters: readonly NodeId[]; readonly learners?: readonly NodeId[] } & Asked)
  /** Pauses the process for `forMs`, then delivers all its pending events in a burst. */
  | { readonly type: 'pause'; readonly node: NodeId | 'leader'; readonly forMs: number }
  /** Like `pause`, but the monotonic clock stops too, as on a suspended machine. */
  | { readonly type: 'suspend'; readonly node: NodeId | 'leader'; readonly forMs: number }
  /** Ends a pause early. */
  | { readonly type: 'resume'; readonly node: NodeId }
  /** Only nodes in the same group can reach each other. */
  | { readonly type: 'partition'; readonly groups: readonly (readonly NodeId[])[] }
  /** Drops messages in one direction between two nodes. */
  | { readonly type: 'cut'; readonly from: NodeId; readonly to: NodeId }
  /** Clears all `partition`, `cut`, `slowLine` and `address` faults. */
  | { readonly type: 'heal' }
  /** Resets the connection between two nodes. Both ends are notified. */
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
  /** Drops messages larger than `maxBytes` to and from the node until `heal`, as with an MTU mismatch. */
  | { readonly type: 'narrowPort'; readonly node: NodeId | 'leader'; readonly maxBytes: number }
  /** Sets the disk's write latency from now on. */
  | {
      readonly type: 'slowDisk'
      readonly node: NodeId | 'leader'
      readonly writeMs: readonly [min: number, max: number]
    }
  /** Sets the loss, duplication and latency of all links from now on. */
  | {
      readonly type: 'link'
      readonly lossRatio: number
      readonly duplicateRatio: number
      readonly latencyMs: readonly [min: number, max: number]
      /** Fraction of messages that arrive corrupted, which closes their connection. @defaultValue 0 */
      readonly damageRatio?: number
    }

/** All fault types, as the keys of a record, so that the compiler reports any type of `FaultKind` that is missing. */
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
  upgrade: true,
}

/** Every fault type. */
export const FAULT_TYPES: readonly FaultKind['type'][] = Object.freeze(Object.keys(TYPES) as FaultKind['type'][])

/** A fault and when it happens, in simulated ms. */
export type Fault = { readonly atMs: number } & FaultKind

/** A schedule of faults for a simulated cluster. */
export interface FaultPlan {
  /** The faults, in any order. */
  readonly faults: readonly Fault[]
}

/**
 * Options of every node of a simulated cluster. They have the same meaning as for a RaftNode. The type of this name in
 * `helios-raft/cluster`, which `openCluster` takes, is unrelated.
 */
export type ClusterOptions = {
  /** How long a node waits for a leader before it campaigns, in ms. */
  readonly electionTimeoutMs?: number | undefined
  /** How often a leader sends heartbeats, in ms. */
  readonly heartbeatIntervalMs?: number | undefined
  /** How long a write may take before a leader transfers leadership, in ms. */
  readonly storageStallMs?: number | undefined
  /** The highest state machine version that the cluster uses until an `upgrade` fault. */
  readonly maxVersion?: number | undefined
  /** Limits on queues, buffers and messages. */
  readonly limits?: import('../../node/options/limits.js').Limits | undefined
  /** When snapshots are taken, and how much of the log is kept after compaction. */
  readonly snapshot?: import('../../node/options/snapshot-policy.js').SnapshotPolicy | undefined
}

/** The size of a simulated cluster and the options of its nodes. */
export interface ClusterShape {
  /** Number of voters, 1 to 7. */
  readonly voters: number
  /** Number of learners. Their ids follow those of the voters, and the cluster has at most 7 nodes. @defaultValue 0 */
  readonly learners?: number | undefined
  /** Options applied to every node. */
  readonly options: ClusterOptions
}
