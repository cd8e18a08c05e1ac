// The short, stable names of all checks that a simulation makes. A violation has a description, and one of these names
// says which check found it. The table of seeded bugs is based on them.

export type Check =
  // Figure 3 and the rules around it, after each event
  | 'election-safety'
  | 'one-vote-a-term'
  /** A node voted in a term whose leader it had heard from. */
  | 'vote-after-leader'
  /** A leader of a term without the votes of a quorum of its configuration. */
  | 'elected-by-quorum'
  /** A node was elected while another held a lease (thesis §6.4.1). */
  | 'lease-exclusivity'
  | 'leader-append-only'
  | 'leader-completeness'
  | 'log-matching'
  | 'state-machine-safety'
  | 'committed-in-order'
  | 'committed-is-durable'
  /** A configuration that may not follow the one before it, or not yet (§6). */
  | 'legal-configuration'
  /** A core uses a configuration other than the newest one in its log. */
  | 'configuration-in-force'
  /** An answer of an earlier term, or from before a peer was added again or lost entries, changed something. */
  | 'other-session'
  /** A membership change request took effect twice. */
  | 'change-acts-once'
  /** A node refused a forwarded proposal that it had accepted. */
  | 'forward-stays-accepted'
  | 'counted-is-durable'
  /** A leader mistook an intact or empty disk for one that was put back. */
  | 'repaired-is-old'
  | 'log-time'
  /** Log time follows a wall clock that jumps, or waits for it. */
  | 'log-time-pace'
  | 'applied-in-order'
  | 'applied-is-committed'
  | 'applied-is-durable'
  | 'same-results'
  | 'same-states'
  | 'user-invariant'
  /** A snapshot differs from what it says it is, or from what was applied. */
  | 'snapshot-place'
  /** A log forgot entries that no durable snapshot holds. */
  | 'snapshot-is-durable'
  /** A log forgot entries that it has to keep for other nodes. */
  | 'kept-for-others'
  /** A log keeps more bytes after a snapshot than it may: sooner or later its disk is full. */
  | 'log-is-bounded'
  /** A step of a core broke a rule for all steps; see `checkStep` of the core. */
  | 'step'
  /** A core or a node stopped itself by an assertion (`RAFT_INVARIANT`). */
  | 'assertion'
  /** A node failed although its disk did not. */
  | 'unexpected-end'
  // Between a node and its disk
  | 'term-is-durable'
  | 'vote-is-durable'
  | 'persisted-is-durable'
  | 'acknowledged-is-durable'
  /** A voter promised its leader more time than its store holds. */
  | 'promise-is-durable'
  | 'request-is-durable'
  | 'restored-as-stored'
  | 'written-as-logged'
  | 'silent-after-failure'
  | 'store-contract'
  // What a node does with its time and its leadership
  | 'stood-still'
  | 'sent-as-leader'
  | 'handed-over'
  /** A peer that holds the leader's whole log has to wait for the next heartbeat to learn of a commit. */
  | 'commit-told'
  // What calls were told
  | 'call-settles'
  | 'call-deadline'
  | 'call-error'
  | 'call-order'
  | 'call-place'
  | 'call-result'
  | 'call-count'
  | 'call-real-time'
  /** A command of a session was applied twice. */
  | 'session-once'
  /** A session's client was given a wrong account of what happened to a command. */
  | 'session-answer'
  /** A node counted more voters that hold an entry than there are. */
  | 'replica-count'
  /** A membership change resolved with something other than what is committed. */
  | 'change-result'
  | 'known-outcome'
  | 'stale-read'
  | 'linearizability'
  | 'read-value'
  | 'read-minimum'
  | 'read-staleness'
  // The layer of locks, roles, jobs and maps
  /** Two processes held one lock or role, or ran one job, at once. */
  | 'one-holder'
  /** A lock, a role or a job was granted with a token that is no greater than the previous one. */
  | 'token-grows'
  /** A lock's holder is not the first requester that still wants it. */
  | 'granted-in-order'
  /** A job began again before its time was over. */
  | 'once-in-time'
  /** A job of a queue was lost, added twice, or taken from a live process. */
  | 'job-kept'
  /** A job of a queue was tried too often, or failed too early. */
  | 'job-attempts'
  /** A job of a queue started in violation of a limit, or waits although a worker is free. */
  | 'job-handed-out'
  /** A watcher was given a wrong account of what happened to the map. */
  | 'watch-complete'
  // Processes that come and go
  /** A majority of the voters is gone, although the damage was within what the cluster said it tolerates. */
  | 'majority-alive'
  /** After a change of voters, the cluster tolerates fewer failures than before. */
  | 'change-bears-more'
  /** A voter closed with its vote, although a spare was ready. */
  | 'vote-handed-over'
  /** A process without a disk, or with `votes: false`, has a vote. */
  | 'voter-may-vote'
  /** The members don't reach the expected state by themselves. */
  | 'votes-settle'
  /** Nothing happened, and a process gained or lost its vote or its place. */
  | 'votes-at-rest'
  /** A process lacks a write that was acknowledged. */
  | 'write-kept'
  /** A copy of a member's disk spoke although it could find its original, or was let in alongside it. */
  | 'copy-stays-out'
  /** A process started with a damaged log, and ended when it met the damage. */
  | 'damage-healed'
  /** A folder that was set aside as damaged is gone. */
  | 'damage-kept'
  // The cluster as a whole
  | 'liveness'
  | 'leader-changes'
  | 'agreement'
  | 'stop'
  | 'hello'
  /** A store without a configuration takes no part in elections. */
  | 'voter-is-member'
  | 'exception'
  | 'unhandled-rejection'

/** What went wrong, and which check said so. */
export interface Violation {
  readonly check: Check
  /** A description of the violation. */
  readonly problem: string
}
