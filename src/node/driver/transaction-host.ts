// The contract between a node and a state machine with transactions, which lies above it and may come from another copy
// of the library.
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import type { RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { TransactionsOrigin } from '../application/machine-tree.js'
import type { PendingCalls } from '../calls/pending-call.js'
import type { Channels } from '../channels/channels.js'

export interface AttachableOrigin extends TransactionsOrigin {
  /** Called by the constructor of each node that is given the state machine. */
  attach(host: TransactionHost): TransactionLayer
}

/** The node, for all of its life. */
export interface TransactionHost {
  readonly node: object
  readonly clock: Clock
  /** The names of the parts that lead to the state machine. An adopted part has none, as when it ran alone. */
  readonly path: readonly string[]
  /** The current `limits.commandBytes`. */
  readonly commandBytes: number
  /** Encodes and decodes a command of the state machine as the log would. @throws what the codec throws */
  roundTrip(command: unknown): unknown
  /** @throws RaftError if the node refuses every proposal now */
  admit(): void
  /** Counts a call that the library has failed. */
  onFailed(error: unknown): void
}

/** The node while it runs. */
export interface RunningHost {
  readonly id: NodeId
  /** Differs at each start of this member. */
  readonly boot: number
  readonly isSimulated: boolean
  readonly calls: PendingCalls
  readonly channels: Pick<Channels, 'listen' | 'send'>
  readonly term: Term
  /** Null while no leader is known, or it can't be reached. */
  readonly leaderId: NodeId | null
  /** Whether the node has caught up, and its state isn't waiting for a comparison. */
  readonly isServing: boolean
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  /** Leader only: returns about the timestamp that an entry would get now. */
  logTime(): number
  /** Returns the error for a waiting call if this node neither leads nor forwards; otherwise null. */
  notLeader(): RaftError | null
  /** @throws the error with which `beforePropose` refuses the command */
  check(command: unknown): void
  /** Proposes a command in one term only, without a deadline, and even while the node drains its calls. */
  propose(command: unknown, term: Term): Promise<{ readonly index: LogIndex }>
  /** Schedules a turn. */
  wake(): void
  /** Logs a warning. Those of one `kind` are rate-limited together. */
  warn(text: string, fields: object, kind: string): void
}

/** What the node calls. */
export interface TransactionLayer {
  /** Called first at the start. @throws RaftError RAFT_INVALID_OPTION if the state machine can't run on this node */
  check(): void
  start(host: RunningHost): void
  /** @param leaderTerm - the term that this node leads, once it has applied that term's first entry; otherwise null */
  endTurn(leaderTerm: Term | null): void
  close(): void
}
