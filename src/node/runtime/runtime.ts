// Connects the rooms of a running node: everything that a room may ask of the node, or tell it, without knowing the rooms above it. Only
// declared here. `Driver` in driver/driver.ts implements all of it, and the `NodeLogger` the log lines.
import type { CoreEvent, ProposeEvent, ReadEvent, Timeless } from '../../core/event.js'
import type { Envelope, Message, OutboundMessage } from '../../core/messages.js'
import type { CoreView } from '../../core/state.js'
import type { Configuration, LogEntry, LogIndex, NodeId, SnapshotMeta, Term } from '../../core/types.js'
import type { NotLeaderError, RaftError } from '../../errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { FixedOptions } from '../options/options.js'
import type { Settings } from '../options/settings.js'
import type { ReplicatedState } from '../replicated/replicated-state.js'
import type { NodeRules } from '../rules/node-rules.js'

/** What every room, and every part of one, is given. A constructor may read only the first five members: rooms are still being created. */
export interface NodeRuntime {
  readonly options: RunningOptions
  readonly clock: Clock
  /** They may change, so read one when you need it. */
  readonly settings: Settings
  readonly rules: NodeRules
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  /** The configuration in force. */
  readonly configuration: Configuration | null
  /** The last entry that this node has applied. The core learns of it a moment later. */
  readonly appliedIndex: LogIndex
  /** A description of what has kept an entry from being applied for an election timeout; null if nothing has. */
  readonly applyDelay: string | null
  /** The node has stopped or failed. */
  readonly isClosed: boolean
  /** Queues an event for the core, and asks for a turn. Safe at any moment, also from within a callback. */
  push(item: InboxItem): void
  /** Asks for a turn, even if nothing happened. */
  wake(): void
  /** Sends a message that waits for no write. */
  send(to: NodeId, message: OutboundMessage): void
  /** The node can't continue: closes every room and ends every call. Only the first failure counts. */
  fail(error: RaftError): void
  /** An error that names the leader, if this node knows it. */
  notLeader(message: string): NotLeaderError
}

/** What `calls` needs in addition. */
export interface CallsRuntime extends NodeRuntime {
  /** The cluster is being created: nobody is served yet. */
  readonly isFounding: boolean
  /** What this node waits for, as `status()` reports it. */
  explain(): string | null
  /** The last refusal of a node that calls itself `peer`, if it came within `withinMs`; null for none. */
  refusalOf(peer: NodeId, withinMs: number): RefusedHello | null
  /** A read may run as soon as no apply is in progress. */
  onReadDue(): void
  /** A leadership transfer has ended: proposals that waited may continue. */
  onTransferEnded(): void
}

/** What `log` needs in addition. */
export interface LogRuntime extends NodeRuntime {
  readonly nodeLogger: StorageLogger
  readonly reads: DueQueries
  /** Sends the messages that waited for a write, in their order. */
  sendAll(envelopes: readonly Envelope[]): void
  /** Applies an entry to the state machine. May return a promise. */
  apply(entry: LogEntry): unknown
  /** After each entry, no-ops included. */
  onApplied(index: LogIndex, term: Term, result: unknown): void
  /** At the end of a slice in which entries up to `index` were applied. */
  onAppliedBatch(index: LogIndex): void
  /** Nothing has been applied for too long. */
  onApplyStalled(): void
  /** Called between two applies. The next apply waits for the promise, which never rejects; null if it doesn't have to wait. */
  checkpoint(): Promise<void> | null
}

/** Queries that wait for an index to be applied. */
interface DueQueries {
  isDue(appliedIndex: LogIndex): boolean
  /** Runs those that are due. Returns the promises of queries that are still running after this turn. */
  runDue(appliedIndex: LogIndex): readonly Promise<unknown>[]
}

/** For the log lines about slow writes and applies. */
export interface StorageLogger {
  /** Time since the process was last paused for seconds, ms; Infinity if it never did. Delays from before that aren't the disk's fault. */
  awakeMs(nowMs: number): number
  onWrite(tookMs: number): void
  /** The write in progress is taking too long. */
  onStall(tookMs: number, state: CoreView): void
  /** Nothing has been applied for too long; `stall` says what is taking so long. */
  onApplyStall(stall: string): void
}

/** What `peers` needs in addition. */
export interface PeersRuntime extends NodeRuntime {
  readonly nodeLogger: PeerLogger
  /** The last refusal of a node that calls itself `peer`, if it came within `withinMs`; null for none. */
  refusalOf(peer: NodeId, withinMs: number): RefusedHello | null
  /** Whether another room took the message, so that the core doesn't get it. */
  intercepts(from: NodeId, message: Message): boolean
}

/** For the log lines about peers. */
export interface PeerLogger {
  onAdopted(clusterId: string, leader: NodeId): void
  onPeerStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void
  onRefusal(code: string, text: string): void
  onImplausibleTerm(peer: NodeId, term: Term): void
}

/** What `snapshots` needs in addition. */
export interface SnapshotsRuntime extends NodeRuntime {
  readonly nodeLogger: SnapshotLogger
  /** A snapshot of this node's own is durable. `settle` is called when the core and the listeners know. */
  onSnapshotTaken(meta: SnapshotMeta, settle: () => void): void
}

/** For the log lines about snapshots. */
export interface SnapshotLogger {
  onSnapshot(meta: SnapshotMeta, sizeBytes: number): void
  onSnapshotFailed(error: RaftError, retryMs: number): void
  onSendingSnapshot(to: NodeId, meta: SnapshotMeta, sizeBytes: number): void
  onSnapshotUnsent(to: NodeId, error: RaftError): void
  onRefusedSnapshot(peer: NodeId, retryMs: number): void
  onSnapshotRefused(from: NodeId, error: RaftError): void
  onDamagedChunk(from: NodeId, offset: number): void
  onBackupFailed(error: RaftError): void
}

/** Why a peer was refused, and what it presented. */
export interface RefusedHello {
  readonly error: RaftError
  readonly storeId: string
  /** The store belongs to no cluster. */
  readonly isEmpty: boolean
  /** Monotonic, ms. */
  readonly at: number
}

/** The life cycle that all rooms share, so that they can be ended in one loop. */
export interface Component {
  /** Accepts and begins nothing more. Work in progress may still finish. `failure` is why the node ends, unless it was stopped. */
  close(failure?: unknown): void
  /** Resolves when the room no longer uses a store. Never rejects. */
  idle(): Promise<void>
}

/** The options of a running node. */
export interface RunningOptions extends FixedOptions {
  readonly stateMachine: ReplicatedState
  /** The options that may change while the node runs. */
  readonly settings: Settings
}

/** An event without its times, which are read when the core is stepped. */
export type InboxItem =
  | Timeless<Exclude<CoreEvent, ProposeEvent | ReadEvent>>
  /** Proposals wait. Which of them go is decided when their turn comes. */
  | { readonly type: 'proposals' }
  | { readonly type: 'reads' }

/** Pushed when proposals are waiting. It is one shared object, because nearly every call of a client pushes it. */
export const PROPOSALS_WAIT: InboxItem = Object.freeze({ type: 'proposals' })
