// Short, stable names for all checks in a simulation. Each violation has a description and the name of the check that
// detected it. The table of seeded bugs relies on these names, and so does shrinking, which must not slip to another bug.

export type Check =
  // Safety properties from figure 3 of the Raft paper, and related rules, checked after each event
  | 'election-safety'
  | 'one-vote-a-term'
  /** A node voted in a term after it had already heard from that term's leader. */
  | 'vote-after-leader'
  /** A node became leader without votes from a quorum of its configuration. */
  | 'elected-by-quorum'
  /** A node was elected while another held a lease (thesis §6.4.1). */
  | 'lease-exclusivity'
  | 'leader-append-only'
  | 'leader-completeness'
  | 'log-matching'
  | 'state-machine-safety'
  | 'committed-in-order'
  | 'committed-is-durable'
  /** A configuration is not a legal successor of the previous one, or was appended too early (§6). */
  | 'legal-configuration'
  /** A core uses a configuration other than the newest one in its log. */
  | 'configuration-in-force'
  /**
   * A state machine upgrade waited for a stopped member that had announced support for the new version, or went ahead
   * without a member that had not.
   */
  | 'announced-version'
  /**
   * A leader acted on a stale response: one from an earlier term, or one sent before the peer was re-added or lost
   * entries.
   */
  | 'other-session'
  /** A membership change request took effect twice. */
  | 'change-acts-once'
  /** A node rejected a forwarded proposal that it had already accepted. */
  | 'forward-stays-accepted'
  /** A node forwarded more unanswered bytes than `limits.inflightBytes`. */
  | 'forward-window'
  /** A payload crossed a link more than twice, although nothing was lost and the leader stayed. */
  | 'few-copies'
  | 'counted-is-durable'
  /** A leader mistook an intact or empty disk for a rolled-back one. */
  | 'repaired-is-old'
  /**
   * Two nodes with conflicting log histories both served clients, or both kept running after they had connected to each
   * other (H131).
   */
  | 'one-history'
  /** The only node that held a confirmed write replaced its log with a conflicting history (H131). */
  | 'last-copy-is-kept'
  | 'log-time'
  /**
   * The timestamps in log entries followed a change of the wall clock: they jumped ahead with it, or stopped advancing
   * until it caught up.
   */
  | 'log-time-pace'
  | 'applied-in-order'
  | 'applied-is-committed'
  | 'applied-is-durable'
  | 'same-results'
  | 'same-states'
  | 'user-invariant'
  /** A transaction is asynchronous, stores what can't be replicated, or changes the state from outside. */
  | 'transaction-mistake'
  /** A snapshot does not match its metadata or the applied entries. */
  | 'snapshot-place'
  /** A log discarded entries that no durable snapshot covers. */
  | 'snapshot-is-durable'
  /** A log discarded entries that it must retain for other nodes. */
  | 'kept-for-others'
  /** A log retains more bytes after a snapshot than allowed, which would eventually fill the disk. */
  | 'log-is-bounded'
  /** A step of a core violated a per-step invariant; see the core's `checkStep`. */
  | 'step'
  /** A core or node stopped on a failed assertion (`RAFT_INVARIANT`). */
  | 'assertion'
  /** A node stopped with a fatal error, although no disk fault had been injected. */
  | 'unexpected-end'
  /** A running node stopped because of a damaged entry that a snapshot could have replaced. */
  | 'damage-is-repaired'
  /**
   * A node that couldn't be elected, because it lacked entries that it knew to be committed, lost that knowledge in a
   * restart.
   */
  | 'known-commit-is-kept'
  // Checks that a node's state and messages agree with what is durable on its disk
  | 'term-is-durable'
  | 'vote-is-durable'
  | 'persisted-is-durable'
  | 'acknowledged-is-durable'
  /** A voter promised its leader not to vote for a longer time than the maximum persisted in its store. */
  | 'promise-is-durable'
  | 'request-is-durable'
  | 'restored-as-stored'
  | 'written-as-logged'
  | 'silent-after-failure'
  | 'store-contract'
  // Checks on states that are kept on disk
  /** A state on disk was committed with a log index that doesn't match the commands that it contains. */
  | 'commit-place'
  /** A checkpoint (a snapshot without the states on disk) was stored before those states were durable at its index. */
  | 'state-is-durable'
  /** The methods of a state on disk were called in an order that `StateDisk` forbids. */
  | 'state-contract'
  /** A node started on a state that is damaged or doesn't belong to its log, or marked the wrong state as damaged. */
  | 'state-matches-log'
  /** A state on disk accumulated more uncommitted changes than allowed. */
  | 'changes-are-bounded'
  /** A checkpoint was sent to a peer or into a backup, where a full snapshot is needed. */
  | 'checkpoint-stays'
  /** A full snapshot was kept next to the states on disk after it was no longer needed. */
  | 'copy-is-replaced'
  /** A LevelState keeps a view or a replaced database open that no reader uses. */
  | 'views-closed'
  /** A key of a LevelState was deleted before its time, or not deleted after it. */
  | 'expires-on-time'
  /** A LevelState with no work left stores an upload, chunk, expiry or change that nothing needs. */
  | 'nothing-left'
  // Checks on how a node handles stalls, leadership and commit announcements
  | 'stood-still'
  | 'sent-as-leader'
  | 'handed-over'
  /** A peer that holds the leader's whole log has to wait for the next heartbeat to learn of a commit. */
  | 'commit-told'
  // Checks on the outcomes of client calls
  | 'call-settles'
  | 'call-deadline'
  | 'call-error'
  | 'call-order'
  | 'call-place'
  | 'call-result'
  | 'call-count'
  | 'call-real-time'
  /** A session command was applied twice. */
  | 'session-once'
  /** A session reported the wrong outcome of a command to its client. */
  | 'session-answer'
  /** A node overcounted the voters that hold an entry. */
  | 'replica-count'
  /** A membership change resolved with a result that differs from the committed configuration. */
  | 'change-result'
  | 'known-outcome'
  | 'stale-read'
  | 'linearizability'
  | 'read-value'
  | 'read-minimum'
  | 'read-staleness'
  // Checks on the locks, roles, jobs and maps of `helios-raft/cluster`
  /** Two processes concurrently held the same lock or role, or ran the same job. */
  | 'one-holder'
  /** A lock, role or job was granted with a fencing token that is not greater than the previous one. */
  | 'token-grows'
  /** A lock was granted to a process other than the earliest remaining waiter. */
  | 'granted-in-order'
  /** A `once` job started again before its period had expired. */
  | 'once-in-time'
  /** A queued job was lost, added twice, or taken from a live process. */
  | 'job-kept'
  /** A queued job was attempted too many times, or failed too early. */
  | 'job-attempts'
  /** A queued job started in violation of a limit, or is waiting although a worker is free. */
  | 'job-handed-out'
  /** The events delivered to a watcher do not match the changes to the map. */
  | 'watch-complete'
  /** An accepted job is gone, although no caller removed it and it wasn't removed by a permitted, reported eviction. */
  | 'job-accounted-for'
  /** A rate limiter admitted more requests than its limit in one window. */
  | 'rate-limit-held'
  /** A key that had reached its rate limit was unblocked early, because of a flood of requests for other keys. */
  | 'blocked-stays-blocked'
  /** One kind of data, such as sessions or jobs, grew beyond its budget. */
  | 'budget-held'
  /** A write was refused, although its own kind of data left enough capacity. */
  | 'no-starvation'
  /** A write to a map got a version that wasn't above all earlier ones of that map. */
  | 'version-increases'
  // Checks on cluster membership while processes keep starting and stopping
  /** A majority of the voters is down, although the failures were within the cluster's reported fault tolerance. */
  | 'majority-alive'
  /** After a change of voters, the cluster tolerates fewer failures than before. */
  | 'change-bears-more'
  /** After a change of voters, the cluster no longer survives the loss of a zone that it survived before. */
  | 'change-keeps-zones'
  /** The cluster went below three voters, although the operator didn't ask for that. */
  | 'shrink-is-due'
  /**
   * A confirmed write is on too few disks: fewer than a majority of the number of voters that the operator asked for.
   */
  | 'copies-as-asked'
  /** A process that can't store or apply entries stayed registered or kept its vote, or `health()` didn't report it. */
  | 'stalled-is-replaced'
  /** A process that was due to become a voter reported ready before it had its vote. */
  | 'ready-has-vote'
  /** An excluded process was registered, had a vote or stayed a member. */
  | 'excluded-stays-out'
  /** A voter shut down without transferring its voter status, although a non-voting member was ready to take over. */
  | 'vote-handed-over'
  /** A diskless process, or one with `votes: false`, is a voter. */
  | 'voter-may-vote'
  /** The cluster's members and voters did not reach the expected state without an operator's help. */
  | 'votes-settle'
  /** A process gained or lost its vote or its membership while the cluster was undisturbed. */
  | 'votes-at-rest'
  /** A process is missing an acknowledged write. */
  | 'write-kept'
  /** A clone of a member sent messages although it could reach the original, or was admitted alongside it. */
  | 'copy-stays-out'
  /**
   * A node with an empty disk created a second cluster, or such a second cluster kept running after it had contact with
   * the original cluster.
   */
  | 'one-cluster'
  /** A process didn't detect its corrupt log at startup, and exited later when it read the corrupt entry. */
  | 'damage-healed'
  /** A quarantined data folder has disappeared. */
  | 'damage-kept'
  // Checks on a release that changes `apply` without a new version
  /** A member answered a proposal or a non-local read after a comparison had contradicted it. */
  | 'contradicted-is-silent'
  /** A changed state was served, stored in a snapshot or agreed on, although the members could have noticed. */
  | 'change-is-contained'
  /** After a rollback, a member didn't serve the acknowledged state. */
  | 'rollback-repairs'
  /** A learner became a voter before it had applied the log with the voters' result. */
  | 'voter-has-state'
  // Checks on the cluster as a whole, such as liveness and agreement between nodes
  | 'liveness'
  | 'leader-changes'
  | 'agreement'
  | 'stop'
  | 'hello'
  /** A node whose store has no configuration must not take part in elections. */
  | 'voter-is-member'
  | 'exception'
  | 'unhandled-rejection'

/** A violation and the check that detected it. */
export interface Violation {
  readonly check: Check
  /** A description of the violation. */
  readonly problem: string
}
