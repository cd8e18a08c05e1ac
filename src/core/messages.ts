// Every message between two nodes, as plain data (figure 2's RPCs and what thesis §6.4 and §9.6 add). A request and
// its answer are two one-way messages: the transport may lose, delay, duplicate and reorder each of them.
import type { ChannelBatch, ChannelReceipt } from './channel-messages.js'
import type { MembershipChange } from './membership-change.js'
import type { Configuration, LogEntry, LogIndex, NodeId, ProposedType, SnapshotMeta, Term } from './types.js'

/** Would you vote for me in `term`? Changes nothing on the voter (thesis §9.6). `term` is the one *asked about*. */
export interface PreVote {
  readonly type: 'preVote'
  readonly term: Term
  /** Distinguishes one attempt from the next, so that a late grant does not count (H12). */
  readonly round: number
  readonly lastLogIndex: LogIndex
  readonly lastLogTerm: Term
}

/** A grant repeats the term asked about; a refusal carries the voter's own current term. */
export interface PreVoteResponse {
  readonly type: 'preVoteResponse'
  readonly term: Term
  readonly round: number
  readonly voteGranted: boolean
}

/** RequestVote RPC (§5.2, §5.4.1). */
export interface RequestVote {
  readonly type: 'requestVote'
  readonly term: Term
  readonly lastLogIndex: LogIndex
  readonly lastLogTerm: Term
  /** The leader asked for this election by TimeoutNow: a voter that still hears from that leader answers anyway (thesis §4.2.3). */
  readonly leadershipTransfer: boolean
}

/** Whether the voter elects the candidate in `term`. A refusal may carry a later term, which ends the candidacy. */
export interface RequestVoteResponse {
  readonly type: 'requestVoteResponse'
  readonly term: Term
  readonly voteGranted: boolean
}

/** The leader of `term` asks the receiver, which has caught up, to campaign at once (thesis §3.10). It has no answer. */
export interface TimeoutNow {
  readonly type: 'timeoutNow'
  readonly term: Term
}

/** AppendEntries RPC with its entries (§5.3). May be empty: then it only asks whether `prevLogIndex` is there. */
export interface AppendEntries {
  readonly type: 'appendEntries'
  readonly term: Term
  /**
   * Together with `term`, identifies the replication session; the receiver only echoes it. The index of the entry that added the receiver,
   * or a number above every index once the receiver has denied what it acknowledged.
   */
  readonly addedAt: LogIndex
  readonly prevLogIndex: LogIndex
  readonly prevLogTerm: Term
  readonly leaderCommit: LogIndex
  readonly entries: readonly LogEntry[]
}

/**
 * How far the log of a follower agrees with that of the leader, after an AppendEntries. The leader uses it to advance `matchIndex` or to
 * backtrack.
 */
export interface AppendEntriesResponse {
  readonly type: 'appendEntriesResponse'
  readonly term: Term
  readonly addedAt: LogIndex
  /** `busy`: the receiver took nothing and says nothing about its log, because it is over its limits or installs a snapshot. */
  readonly outcome: 'success' | 'mismatch' | 'busy'
  /** `success`: the last index verified in that message, durable. `mismatch`, `busy`: the `prevLogIndex` asked. */
  readonly index: LogIndex
  /** `mismatch`: the largest index of the receiver, at or below `prevLogIndex`, whose term is at most `prevLogTerm`. */
  readonly hintIndex: LogIndex
  /** `mismatch`: the receiver's term at `hintIndex`. */
  readonly hintTerm: Term
}

/**
 * AppendEntries without entries, as heartbeat and ReadIndex round (§5.2, thesis §6.4). `prevLogIndex` is the receiver's
 * matchIndex, never nextIndex - 1: it may overtake entries and must not look like a conflict (H129).
 */
export interface Heartbeat {
  readonly type: 'heartbeat'
  readonly term: Term
  readonly addedAt: LogIndex
  readonly prevLogIndex: LogIndex
  readonly prevLogTerm: Term
  readonly leaderCommit: LogIndex
  /** ReadIndex round that an answer confirms. */
  readonly round: number
  /** The leader's own monotonic clock at sending, ms, finite, not negative, may have fractions; comes back in `echoMs`. */
  readonly sentMs: number
  /** The newest `sentMs` that the leader got from this follower, by the follower's own clock; -1 for none. */
  readonly echoMs: number
  /** `boot` of the answer that `echoMs` came with; 0 for none. A restarted clock starts over. */
  readonly echoBoot: number
  /** How long ago a quorum was last known to follow the leader, ms, finite, not negative, may have fractions. */
  readonly quorumAgeMs: number
  /** The leader asks for a promise to elect nobody else for that long, ms, may have fractions; 0 for none. */
  readonly leaseMs: number
}

/** A follower still hears the leader of `term`: this confirms reads, and keeps a lease alive. It acknowledges no entries. */
export interface HeartbeatResponse {
  readonly type: 'heartbeatResponse'
  readonly term: Term
  readonly addedAt: LogIndex
  readonly round: number
  /** min(prev verified, persisted); -1 when `prevLogIndex` was not found; 0 when it was not looked for. Raises no index. */
  readonly index: LogIndex
  /** The follower's own monotonic clock at sending, ms, finite, not negative, may have fractions. */
  readonly sentMs: number
  /** Boot number of the follower; comes back in `echoBoot`. */
  readonly boot: number
  /** `sentMs` of the heartbeat that this answers, by the leader's clock. */
  readonly echoMs: number
  /** The promise, ms from when the heartbeat came; 0 for none. */
  readonly leaseMs: number
}

/**
 * InstallSnapshot RPC (figure 13): a chunk of a snapshot, in place of entries that the leader's log no longer holds. An
 * empty chunk asks how much is there. The last chunk ends at `sizeBytes`.
 */
export interface InstallSnapshot {
  readonly type: 'installSnapshot'
  readonly term: Term
  readonly addedAt: LogIndex
  /** Rises with each transfer of the leader; with `term`, which has one leader, it identifies the transfer (H56). */
  readonly transfer: number
  /** The meta of the snapshot that the chunk was read from. */
  readonly meta: SnapshotMeta
  /** SHA-256 of the whole content. */
  readonly digest: Uint8Array
  /** Size of the whole content. */
  readonly sizeBytes: number
  readonly offset: number
  readonly chunk: Uint8Array
  /** CRC-32 of the chunk. */
  readonly chunkCrc: number
}

/**
 * `continue`: send from `offset` on. `installed`: everything up to `index` is here, durably, by the snapshot or by the
 * log. `busy`: another snapshot is being installed. `refused`: this transfer has failed; a new one may begin.
 */
export interface InstallSnapshotResponse {
  readonly type: 'installSnapshotResponse'
  readonly term: Term
  readonly addedAt: LogIndex
  readonly transfer: number
  readonly outcome: 'continue' | 'installed' | 'busy' | 'refused'
  /** `continue`: bytes that the receiver has; else 0. */
  readonly offset: number
  /** `installed`: lastIncludedIndex; else 0. */
  readonly index: LogIndex
}

/** Commands that a node forwards to the leader of `term`. */
export interface ProposeRequest {
  readonly type: 'proposeRequest'
  /** The term of the leader that it is meant for; a node that doesn't remember leading that term doesn't answer. */
  readonly term: Term
  /** Boot number of the origin: answers to an earlier boot are ignored. */
  readonly boot: number
  /** Rises by one with each request of this boot. */
  readonly number: number
  /** What kind of entry each command becomes. */
  readonly entryType: ProposedType
  readonly commands: readonly Uint8Array[]
}

/** `transferring`: the leader is handing over, see TimeoutNow. `tooLarge`: it is too large for a message to some member. */
export type ProposeRefusal = 'notLeader' | 'overloaded' | 'reordered' | 'transferring' | 'tooLarge'

/**
 * Precedes a ProposeRequest whose client is being traced, so that what the leader does for it joins that trace. The node handles it, not
 * its core. Nodes that don't know this message get none; one that is lost costs the leader's part of the trace.
 */
export interface TraceContext {
  readonly type: 'traceContext'
  readonly term: Term
  readonly boot: number
  /** The number of the ProposeRequest. */
  readonly number: number
  /** Which of its commands is the first of the client's, from 0. */
  readonly position: number
  /** The parent of the leader's spans, as a W3C `traceparent`. */
  readonly parent: string
}

/** Where the commands were appended, which promises nothing, or why they never will be. */
export interface ProposeResponse {
  readonly type: 'proposeResponse'
  readonly term: Term
  readonly boot: number
  readonly number: number
  readonly refusal: ProposeRefusal | null
  /** Index of the first command; 0 when refused. */
  readonly firstIndex: LogIndex
  /** Term of the entries; 0 when refused. */
  readonly entryTerm: Term
}

/** A read on a follower asks the leader of `term` for a read index (thesis §6.4). */
export interface ReadIndexRequest {
  readonly type: 'readIndexRequest'
  readonly term: Term
  readonly boot: number
  readonly number: number
  /** The leader's lease is enough; if it has none, the read takes a round as always. */
  readonly byLease: boolean
}

/** How far the asking node must have applied the log before it may answer the read. */
export interface ReadIndexResponse {
  readonly type: 'readIndexResponse'
  readonly term: Term
  readonly boot: number
  readonly number: number
  /** -1: this node doesn't lead that term, or too many reads wait; ask again. */
  readonly readIndex: LogIndex
}

/** A node asks the leader of `term` how many voters hold `index` durably. */
export interface ReplicasRequest {
  readonly type: 'replicasRequest'
  readonly term: Term
  readonly boot: number
  readonly number: number
  readonly index: LogIndex
}

/** How many voters hold the entry durably, the leader included. */
export interface ReplicasResponse {
  readonly type: 'replicasResponse'
  readonly term: Term
  readonly boot: number
  readonly number: number
  readonly count: number
}

/** The leader asks a member which version of the state machine its program can apply. Nodes that don't know this message get none. */
export interface StateVersionRequest {
  readonly type: 'stateVersionRequest'
  readonly term: Term
  readonly addedAt: LogIndex
}

/** The newest version of the state machine that the program of a member can apply. */
export interface StateVersionResponse {
  readonly type: 'stateVersionResponse'
  readonly term: Term
  readonly addedAt: LogIndex
  readonly boot: number
  /** The newest one. */
  readonly version: number
}

/**
 * The leader asks for a digest of the state at `index`. The node answers, not its core. Nodes that don't know this message get none.
 */
export interface DigestRequest {
  readonly type: 'digestRequest'
  readonly term: Term
  readonly index: LogIndex
  /** The index at which a majority had a different state from the receiver; 0 if none. */
  readonly outvotedAt: LogIndex
}

/** The digest of the state right after `index` was applied. Equal logs must give equal digests. */
export interface DigestResponse {
  readonly type: 'digestResponse'
  readonly term: Term
  readonly index: LogIndex
  readonly digest: string
}

/** A node forwards a membership change to the leader of `term`, repeatedly until it is answered. */
export interface MembershipRequest {
  readonly type: 'membershipRequest'
  readonly term: Term
  readonly boot: number
  /** Rises with each change that this boot asks for; a repeated request keeps its number. */
  readonly number: number
  /** Null to cancel that number. */
  readonly change: MembershipChange | null
  readonly force: boolean
}

/** Why a membership change was not started; `invalid` comes with a description of the problem. */
export type ChangeRefusal = 'notLeader' | 'pending' | 'transferring' | 'invalid'

/**
 * Why a change ended before it was made. `unreachable`: a learner was silent for too long. `tooSlow`: a learner did not
 * catch up. Both stay learners. `noQuorum`: too few voters would be reachable. `cancelled`: the client gave up, or
 * `member`, a learner that the change waited for, is to be removed. `steppedDown`: the next leader may finish it.
 */
export type ChangeEndReason = 'unreachable' | 'tooSlow' | 'noQuorum' | 'cancelled' | 'steppedDown'

/** The outcome of a change that was forwarded to the leader. There may be many with `progress` before the last one. */
export interface MembershipResponse {
  readonly type: 'membershipResponse'
  readonly term: Term
  readonly boot: number
  readonly number: number
  /** `progress`: how far `member` has caught up. `done`: the change is made, see `configuration`. The others say why it isn't. */
  readonly outcome: 'progress' | 'done' | ChangeRefusal | ChangeEndReason
  /** `invalid`: a description of the problem; otherwise empty. */
  readonly problem: string
  /**
   * `progress`: the learner that it is about. After an end because of a learner: that learner. `notLeader`, to a node that isn't a member:
   * the leader, if it is known and this release reports it. Else empty.
   */
  readonly member: NodeId
  /** The index of the configuration, or how far `member` has caught up. */
  readonly index: LogIndex
  /** `progress`: the last index of the leader's log. */
  readonly lastIndex: LogIndex
  /** `done`: what was committed. `notLeader`, to a node that isn't a member: where the members are. Else null. */
  readonly configuration: Configuration | null
}

/** A follower hears its leader, but has no answer to a large forward. Since version 4 of the protocol. */
export interface UnansweredForward {
  readonly type: 'unansweredForward'
  readonly term: Term
  /** Size of the commands in that forward. */
  readonly sizeBytes: number
}

/** What travels between nodes. */
export type Message =
  | PreVote
  | PreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | TimeoutNow
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | InstallSnapshotResponse
  | ProposeRequest
  | TraceContext
  | ProposeResponse
  | UnansweredForward
  | ReadIndexRequest
  | ReadIndexResponse
  | MembershipRequest
  | MembershipResponse
  | ReplicasRequest
  | ReplicasResponse
  | StateVersionRequest
  | StateVersionResponse
  | DigestRequest
  | DigestResponse
  | ChannelBatch
  | ChannelReceipt

/**
 * An AppendEntries whose entries the core does not hold: the driver fills `first..last` from its cache or the store,
 * and may cut it into several, each valid by itself. `last` is `first - 1` when it only asks about `prevLogIndex`.
 */
export interface AppendRange {
  readonly type: 'appendRange'
  readonly term: Term
  readonly addedAt: LogIndex
  readonly prevLogIndex: LogIndex
  readonly prevLogTerm: Term
  readonly first: LogIndex
  readonly last: LogIndex
  readonly leaderCommit: LogIndex
}

/** What the core puts into an Output: a message, or a range for the driver to fill. Snapshots are asked for by `SendSnapshot`. */
export type OutboundMessage = Exclude<Message, AppendEntries | InstallSnapshot> | AppendRange

/** A message and the node that it is for. */
export interface Envelope {
  readonly to: string
  readonly message: OutboundMessage
}
