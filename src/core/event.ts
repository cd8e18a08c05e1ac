// Everything that can happen to a core. One event in, one Output out; each carries `now`, a monotonic clock in ms that
// never goes back, because the core has no clock of its own.
import type { MembershipChange } from './membership-change.js'
import type { Message } from './messages.js'
import type { SnapshotSource } from './state.js'
import type { HardState, LogIndex, Member, NodeId, ProposedType, SnapshotMeta } from './types.js'

/** Time has passed; sent at the latest at `Output.deadline`. */
export interface TickEvent {
  readonly type: 'tick'
  readonly now: number
}

/** A message of an authenticated peer arrived. */
export interface ReceiveEvent {
  readonly type: 'receive'
  readonly now: number
  /** Wall clock in ms since 1970, read after `now`: for the timestamps of forwarded commands. */
  readonly wallTime: number
  readonly from: NodeId
  readonly message: Message
  /** Bytes of entries or commands that the node can still take in; beyond it the core answers busy or overloaded. */
  readonly budgetBytes: number
}

/** Commands from a client of this node. They become consecutive entries of one term, or one forward to the leader. */
export interface ProposeEvent {
  readonly type: 'propose'
  readonly now: number
  readonly wallTime: number
  /** Comes back in `Output.results`. */
  readonly id: number
  /** What kind of entry each command becomes. */
  readonly entryType: ProposedType
  /** At least one. */
  readonly commands: readonly Uint8Array[]
}

/** A write that contained `hardState` and entries up to `index` is durable, and so is every write before it. */
export interface PersistedEvent {
  readonly type: 'persisted'
  readonly now: number
  /** The hard state in the write; null if it had none. */
  readonly hardState: HardState | null
  /** Last entry of the write; 0 when it held none. */
  readonly index: LogIndex
  /** `Output.append.epoch` of that entry: a completion for an overwritten entry is ignored (H26). */
  readonly epoch: number
  /** The longest lease promise that the write held; undefined for none. */
  readonly leasePromiseMs?: number | undefined
}

/** The log write in progress is taking longer than `limitMs`. Sent once for each such write; `persisted` ends the stall. */
export interface StorageStalledEvent {
  readonly type: 'storageStalled'
  readonly now: number
  /** How long it has taken so far, ms. */
  readonly tookMs: number
  /** How long it may take, ms. */
  readonly limitMs: number
}

/** Entries are committed, and for longer than `limitMs` nothing was applied. Sent once; the next `applied` ends the stall. */
export interface ApplyStalledEvent {
  readonly type: 'applyStalled'
  readonly now: number
  /** How long it has taken so far, ms. */
  readonly tookMs: number
  /** How long it may take, ms. */
  readonly limitMs: number
}

/** The state machine has applied everything up to `index`. */
export interface AppliedEvent {
  readonly type: 'applied'
  readonly now: number
  readonly index: LogIndex
}

/** A linearizable read needs a read index (thesis §6.4). The answer comes in `Output.reads` with the same id. */
export interface ReadEvent {
  readonly type: 'read'
  readonly now: number
  /** Wall clock in ms since 1970, read after `now`. Both clocks together show whether the machine was suspended. */
  readonly wallTime: number
  /** Never used twice in one boot (H65). */
  readonly id: number
  /** The leader's lease is enough; if it has none, the read takes a ReadIndex round as always. */
  readonly byLease: boolean
}

/** A client of this node asks how many voters hold `index` durably. The answer comes in `Output.replicas`, or not at all. */
interface ReplicasEvent {
  readonly type: 'replicas'
  readonly now: number
  /** Never used twice in one boot. */
  readonly id: number
  readonly index: LogIndex
}

/** A connection came up, was closed by us, or was ended by the other side. */
export interface PeerStatusEvent {
  readonly type: 'peerStatus'
  readonly now: number
  readonly peer: NodeId
  readonly status: 'up' | 'closed' | 'reset'
  /** The store id that the peer reported; with `up`, if it is known. */
  readonly storeId?: string | undefined
}

/** The driver gave up sending entries from `index` on to `peer`: the core has to send them again. */
export interface OutboundDroppedEvent {
  readonly type: 'outboundDropped'
  readonly now: number
  readonly peer: NodeId
  readonly index: LogIndex
}

/** A snapshot of this node's own state became durable: the log may drop the entries that it covers (§7). */
export interface SnapshotTakenEvent {
  readonly type: 'snapshotTaken'
  readonly now: number
  /** Applied here; the whole state up to it is in the snapshot. */
  readonly lastIncludedIndex: LogIndex
  /** Entries up to here need not be kept: `lastIncludedIndex` minus the trailing entries of the policy; 0 for none. */
  readonly compactableIndex: LogIndex
  /** Entries up to here are not even kept for a peer that is catching up, because they take too much space. @defaultValue 0 */
  readonly expendableIndex?: LogIndex | undefined
}

/** The driver gave up sending a snapshot: another attempt is due after a pause (H57). */
export interface SnapshotUnsentEvent {
  readonly type: 'snapshotUnsent'
  readonly now: number
  readonly peer: NodeId
  readonly transfer: number
}

/** The driver stored a chunk of a snapshot that the leader sends, or the transfer failed on this side. */
export interface SnapshotWrittenEvent {
  readonly type: 'snapshotWritten'
  readonly now: number
  readonly source: SnapshotSource
  /** `busy`: another snapshot is being put into the store. */
  readonly outcome: 'continue' | 'busy' | 'refused'
  /** `continue`: bytes held so far; else 0. */
  readonly offset: number
}

/** A snapshot from the leader is here, but nothing of it is visible yet. The answer comes in `Output.snapshotDecision`. */
export interface SnapshotReceivedEvent {
  readonly type: 'snapshotReceived'
  readonly now: number
  readonly source: SnapshotSource
  readonly meta: SnapshotMeta
}

/** Store, log and state machine now hold the snapshot that was being installed, or its content turned out to be damaged. */
export interface SnapshotInstalledEvent {
  readonly type: 'snapshotInstalled'
  readonly now: number
  /** `failed`: nothing was replaced. */
  readonly outcome: 'installed' | 'failed'
}

/** A client of this node wants to transfer leadership. The outcome comes in `Output.transfers` with the same id. */
export interface TransferEvent {
  readonly type: 'transfer'
  readonly now: number
  readonly id: number
  /** A voter; null for the best one. */
  readonly to: NodeId | null
}

/** A client of this node wants to change the membership (§6). The outcome comes in `Output.changes` with the same id. */
export interface ChangeMembershipEvent {
  readonly type: 'changeMembership'
  readonly now: number
  readonly wallTime: number
  /** Rising; never used twice in one boot. */
  readonly id: number
  readonly change: MembershipChange
  /** Make the change even if too few voters would be reachable afterwards. */
  readonly force: boolean
}

/** The client that asked for this change gave up: the change ends if it still can. */
export interface CancelChangeEvent {
  readonly type: 'cancelChange'
  readonly now: number
  readonly id: number
}

/** This node, whose store is empty, creates the cluster. No other node ever does. */
interface FoundEvent {
  readonly type: 'found'
  readonly now: number
  readonly wallTime: number
  /** The initial members of the cluster, this node included, with the store ids of all others. */
  readonly members: readonly Member[]
}

/** New timings and bounds from here on. All values are included, changed or not. The membership stays as it is. */
export interface ReconfigureEvent {
  readonly type: 'reconfigure'
  readonly now: number
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly appendEntries: number
  readonly inflightMessages: number
  readonly entryBytes?: number | undefined
  readonly stateVersion?: number | undefined
}

/** Everything that can happen to a core: its driver hands these to `step`, one at a time. */
export type CoreEvent =
  | TickEvent
  | ReceiveEvent
  | ProposeEvent
  | PersistedEvent
  | StorageStalledEvent
  | ApplyStalledEvent
  | AppliedEvent
  | ReadEvent
  | ReplicasEvent
  | PeerStatusEvent
  | OutboundDroppedEvent
  | SnapshotTakenEvent
  | SnapshotUnsentEvent
  | SnapshotWrittenEvent
  | SnapshotReceivedEvent
  | SnapshotInstalledEvent
  | TransferEvent
  | ChangeMembershipEvent
  | CancelChangeEvent
  | FoundEvent
  | ReconfigureEvent

/** The same event without the fields that only the event loop can add: the times and the remaining budget. */
export type Timeless<Event extends CoreEvent> = Event extends CoreEvent
  ? Omit<Event, 'now' | 'wallTime' | 'budgetBytes'>
  : never
