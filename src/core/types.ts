// The concepts of the paper as plain data: cluster members, durable state and log entries. Everything above the core re-exports them from
// here; nothing here has behaviour.

/** Name of a node, unique in its cluster: 1 to 64 of `A-Z a-z 0-9 . _ -`. */
export type NodeId = string
/** Raft's logical clock: a safe integer, 0 before the first election. */
export type Term = number
/** Position in the log: a safe integer, 1-based; 0 means "before the first entry". */
export type LogIndex = number
/** `preCandidate` asks whether an election could be won, without changing anything (thesis §9.6). */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

/** A member of the cluster, as the configuration holds it. */
export interface Member {
  readonly id: NodeId
  /** The address that peers dial. It is only a hint, never an identity. */
  readonly address: string
  /** Only voters count in majorities; a learner receives the log and serves reads. */
  readonly suffrage: 'voter' | 'learner'
  /** Application data, replicated with the configuration. At most 1 KiB in total. */
  readonly metadata?: Readonly<Record<string, string>> | undefined
  /** Set by the library: the store that the member was added with; a different store with this id is refused. */
  readonly storeId?: string | undefined
  /** Set by the library: index of the entry that added the member. Together with the term, it identifies a replication session. */
  readonly addedAt?: LogIndex | undefined
}

/** A member as the application specifies it. @defaultValue suffrage: `voter` */
export type MemberSpec = Pick<Member, 'id' | 'address' | 'metadata'> & {
  readonly suffrage?: Member['suffrage'] | undefined
}

/**
 * The members of the cluster, and which of them vote. While `votersOutgoing` is not empty the cluster is in joint consensus: both
 * majorities must agree (§6).
 */
export interface Configuration {
  /** All members, learners included. */
  readonly members: readonly Member[]
  /** The voters that are being replaced by the change in progress; empty otherwise. */
  readonly votersOutgoing: readonly Member[]
  /** Version of the rules by which the state machine applies the entries after this configuration. @defaultValue 1 */
  readonly stateVersion?: number | undefined
}

/** What must be durable before a vote or an acknowledgement leaves this node (figure 2, "persistent state"). */
export interface HardState {
  /** The latest term that this node has seen. */
  readonly currentTerm: Term
  /** The candidate that got this node's vote in `currentTerm`; null for none. */
  readonly votedFor: NodeId | null
}

/** What clients propose: a plain state machine command, or a session step (§8). */
export type ProposedType = 'command' | 'session'

/** One entry of the replicated log. The core inspects `data` only for configuration entries. */
export interface LogEntry {
  readonly index: LogIndex
  /** The term of the leader that appended it. */
  readonly term: Term
  /** `noop` is the first entry of each leader, or carries filler data to test the network; `configuration` changes the members. */
  readonly type: ProposedType | 'noop' | 'configuration'
  /** Leader's wall clock at append in ms since 1970, never decreasing along the log. */
  readonly timestamp: number
  /** The encoded command, or whatever the type calls for. */
  readonly data: Uint8Array
}

/** The log position and configuration that a snapshot represents (§7). */
export interface SnapshotMeta {
  /** The snapshot holds the effect of every entry up to this one. */
  readonly lastIncludedIndex: LogIndex
  /** The term of that entry. */
  readonly lastIncludedTerm: Term
  /** Log time continues from this value when the log has no entries left. */
  readonly lastIncludedTimestamp: number
  /** The members as of `lastIncludedIndex`. */
  readonly configuration: Configuration
  /** The index of the entry that introduced `configuration`. */
  readonly configurationIndex: LogIndex
}
