// The events that a node emits. Each event is emitted at the end of a turn, when the node's state is consistent, so a listener may call any
// method of the node.
import type { Configuration, LogIndex, Member, Role, Term } from '../../core/types.js'
import type { RaftError } from '../../base/errors.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { Divergence } from '../digests/divergence.js'

/** The events of a RaftNode and their arguments. */
export interface RaftNodeEvents {
  /** The node changed its role; `reason` is human-readable. */
  role: [change: { role: Role; previous: Role; term: Term; reason: string }]
  /** This node now follows a different leader, or has become the leader; null when no leader is known. */
  leader: [leader: Member | null, term: Term]
  /**
   * A configuration and its index in the log. Emitted at startup for the active configuration, if there is one. After that, emitted for
   * each one that is committed or arrives in a snapshot from the leader.
   */
  configuration: [configuration: Configuration, index: LogIndex]
  /**
   * The state has reached `index`. Emitted once per batch of entries, and after a snapshot from the leader is installed.
   * A listener may find the state further on.
   */
  applied: [index: LogIndex]
  /** A snapshot is durable, so the log may discard the entries that it covers. `local` means that this node took it. */
  snapshot: [meta: SnapshotMeta, origin: 'local' | 'leader']
  /**
   * On the leader: members have different states after applying the same entries, or the set of members that differ has
   * changed. Under `onDivergence: 'report'`, also on a node whose replay check has failed.
   */
  diverged: [divergence: Divergence]
  /** The node has stopped because of a fatal error. It persists and sends nothing further. */
  fatal: [error: RaftError]
}
