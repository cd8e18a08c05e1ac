// The concepts of the Raft paper as plain data types: cluster members, durable state and log entries. Higher layers
// re-export them from here.

/** Name of a node, unique in its cluster: 1 to 64 of `A-Z a-z 0-9 . _ -`. */
export type NodeId = string
/** Raft's logical clock: a safe integer, 0 before the first election. */
export type Term = number
/** Position in the log: a safe integer, 1-based; 0 means "before the first entry". */
export type LogIndex = number
/**
 * A node's Raft role. A `preCandidate` checks whether it could win an election, without changing any term or vote
 * (thesis §9.6).
 */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

/** A cluster member, as stored in the configuration. */
export interface Member {
  readonly id: NodeId
  /** The address that peers dial. It is only a hint, never an identity. */
  readonly address: string
  /** Only voters count in majorities; a learner receives the log and serves reads. */
  readonly suffrage: 'voter' | 'learner'
  /** Application data, replicated with the configuration. At most 1 KiB in total. */
  readonly metadata?: Readonly<Record<string, string>> | undefined
  /**
   * Set by the library: id of the store that the member was added with. A node with the same id but a different store
   * is refused.
   */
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
  /** State machine version used to apply the entries after this configuration. @defaultValue 1 */
  readonly stateVersion?: number | undefined
}

/**
 * The state that must be durable before this node sends a vote or an acknowledgement (figure 2, "persistent state").
 */
export interface HardState {
  /** The latest term that this node has seen. */
  readonly currentTerm: Term
  /** The candidate that got this node's vote in `currentTerm`; null for none. */
  readonly votedFor: NodeId | null
}

/** Entry types that clients can propose: a plain state machine command, or a session operation (§8). */
export type ProposedType = 'command' | 'session'

/** One entry of the replicated log. The core inspects `data` only for configuration entries. */
export interface LogEntry {
  readonly index: LogIndex
  /** Term of the leader that appended the entry. */
  readonly term: Term
  /**
   * The entry type. A `noop` starts each leader's term, or carries filler data to test whether large messages arrive. A
   * `configuration` changes the members.
   */
  readonly type: ProposedType | 'noop' | 'configuration'
  /**
   * When the entry was appended, in ms since 1970. This clock, called log time, tracks the leader's wall clock but
   * never decreases along the log.
   */
  readonly timestamp: number
  /** The payload: an encoded command, or other data depending on `type`. */
  readonly data: Uint8Array
}

/** The first log entry of a term. */
export interface TermStart {
  /** Index of the term's first entry. */
  readonly first: LogIndex
  readonly term: Term
  /**
   * Timestamp of the term's first entry. It distinguishes two leaders of one term, which a rolled-back disk can cause.
   */
  readonly timestamp: number
}

/** The log position and configuration that a snapshot represents (§7). */
export interface SnapshotMeta {
  /** Index of the last entry that the snapshot covers. */
  readonly lastIncludedIndex: LogIndex
  /** Term of the entry at `lastIncludedIndex`. */
  readonly lastIncludedTerm: Term
  /**
   * Timestamp of the entry at `lastIncludedIndex`. If the log is empty, the timestamps of new entries continue from it.
   */
  readonly lastIncludedTimestamp: number
  /** The members as of `lastIncludedIndex`. */
  readonly configuration: Configuration
  /** The index of the entry that introduced `configuration`. */
  readonly configurationIndex: LogIndex
  /**
   * Where each recent term up to `lastIncludedIndex` begins, oldest first. A receiver uses this to check that the
   * snapshot includes its own committed entries, so a store should persist it with the other fields.
   * @defaultValue unknown: a backup has none, and a stored snapshot may lack it
   */
  readonly termHistory?: readonly TermStart[] | undefined
}

/** A value for the leader to record in a member's metadata. An empty value removes the key. */
export interface MemberTag {
  readonly id: NodeId
  readonly key: string
  readonly value: string
}

/**
 * The state machine version that a member last announced through the log. The leader uses it while the member is
 * unreachable.
 */
export interface AnnouncedVersion {
  readonly id: NodeId
  /** The member's `addedAt`, which distinguishes it from a later member with the same id. */
  readonly addedAt: LogIndex
  readonly version: number
  /**
   * The boot number (run id) of the process that announced the version, if that process has closed or was declared
   * dead; otherwise 0.
   */
  readonly endedBoot: number
}
