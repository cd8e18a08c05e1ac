// What joins the rooms of a running node: all that a room may ask of the node, or tell it, without knowing the rooms above it.
// Only declared here. `Wiring` in driver/wiring.ts is the one class that implements it.
import type { CoreEvent, ProposeEvent, ReadEvent, Timeless } from '../../core/event.js'
import type { OutboundMessage } from '../../core/messages.js'
import type { CoreView } from '../../core/state.js'
import type { Configuration, LogIndex, NodeId } from '../../core/types.js'
import type { NotLeaderError, RaftError } from '../../errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { FixedOptions } from '../options/options.js'
import type { Settings } from '../options/settings.js'
import type { ReplicatedState } from '../replicated/replicated-state.js'
import type { NodeRules } from '../rules/node-rules.js'

/** What every room, and every part of one, is given. A constructor may read only the first five members: rooms are still being made. */
export interface Wire {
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
  /** What has kept an entry from being applied for an election timeout, in words; null for nothing. */
  readonly applyDelay: string | null
  /** The node has stopped or failed. */
  readonly isClosed: boolean
  /** Queues an event for the core, and asks for a turn. Safe at any moment, also from within a callback. */
  push(item: InboxItem): void
  /** Asks for a turn, even if nothing happened. */
  wake(): void
  /** Sends a message that waits for no write. */
  send(to: NodeId, message: OutboundMessage): void
  /** The node can't go on: closes every room and ends every call. Only the first failure counts. */
  fail(error: RaftError): void
  /** An error that names the leader, if this node knows it. */
  notLeader(message: string): NotLeaderError
}

/** What `calls` needs besides. */
export interface CallsWire extends Wire {
  /** The cluster is being founded: nobody is served yet. */
  readonly isFounding: boolean
  /** What this node waits for, as `status()` has it. */
  explain(): string | null
  /** The last refusal of a node that calls itself `peer`, if it came within `withinMs`; null for none. */
  refusalOf(peer: NodeId, withinMs: number): RefusedHello | null
  /** A read may run as soon as no apply is under way. */
  onReadDue(): void
  /** A transfer of leadership has ended: proposals that waited may go on. */
  onTransferEnded(): void
}

/** Why a peer was refused, and what it came with. */
export interface RefusedHello {
  readonly error: RaftError
  readonly storeId: string
  /** The store belongs to no cluster. */
  readonly isEmpty: boolean
  /** Monotonic, ms. */
  readonly at: number
}

/** The life cycle that all rooms share, so that they can be ended in one loop. */
export interface Room {
  /** Accepts and begins nothing more. Work under way may still finish. */
  close(): void
  /** Resolves when the room no longer uses a store. Never rejects. */
  idle(): Promise<void>
}

/** The options of a node that runs. */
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

/** To be pushed when proposals wait: one for all of them, because nearly every call of a client pushes it. */
export const PROPOSALS_WAIT: InboxItem = Object.freeze({ type: 'proposals' })
