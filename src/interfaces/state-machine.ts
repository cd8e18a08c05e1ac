// What an application implements: the replicated state. One caller, in log order.
import type { LogIndex, SnapshotMeta, Term } from '../core/types.js'

export type { SnapshotMeta } from '../core/types.js'

/** The entry that `apply` is called for. */
export interface ApplyContext {
  /** Its position in the log. */
  readonly index: LogIndex
  /** The term of the leader that appended it. */
  readonly term: Term
  /** Log time at append, ms since 1970, never decreasing along the log: the only clock that `apply` may read. */
  readonly timestamp: number
  /**
   * Version of the rules to apply, the same on every node: see `StateMachine.version`. The node always provides it.
   * @defaultValue 1
   */
  readonly version?: number | undefined
}

/** The point in the log at which a snapshot is taken. */
export interface SnapshotContext {
  /** The last applied entry. */
  readonly index: LogIndex
  /** The term of that entry. */
  readonly term: Term
  /** Aborts when the snapshot is abandoned and its chunks are no longer read. */
  readonly signal: AbortSignal
  /**
   * Version of the rules in force at this point. Until every member can apply newer ones, a snapshot must be one that
   * older programs can restore.
   * @defaultValue 1
   */
  readonly version?: number | undefined
}

/**
 * The replicated application. Called by one caller, in log order; never concurrently with `restore`. Specify the type
 * of its commands if they aren't bytes.
 */
export interface StateMachine<Command = Uint8Array, Result = unknown> {
  /**
   * MUST be deterministic: no clock but `context.timestamp`, no randomness, no I/O whose outcome can differ. A thrown
   * error stops the node (`RAFT_STATE_MACHINE`); to refuse a command, return a value. `command` is always decoded from
   * the log, also on the leader. After each start it runs again for the commands that the last snapshot doesn't cover.
   */
  readonly apply: (command: Command, context: ApplyContext) => Result | Promise<Result>
  /**
   * Called for each command on the node where it is proposed, before it is encoded: returns what goes into the log, or
   * throws to refuse it there, and `propose` rejects with that error. `version` is the version in force on this node,
   * which may be lagging.
   * @defaultValue none: every command goes into the log as it is
   */
  beforePropose?(command: Command, context: { readonly version: number }): unknown
  /**
   * The newest version of its rules that this program can apply, as an integer. Raise it when `apply` starts to handle
   * a command differently, and keep the old behaviour for a lower `context.version`. All nodes switch at the same
   * index, once every member supports the new version.
   * @defaultValue 1
   */
  readonly version?: number | undefined
  /**
   * The version that this state currently requests, up to `version`. Keep it lower until a command needs the newer
   * rules: until then, you can roll back to the older program. It is read after each batch of entries, must depend only
   * on the state, and never decreases.
   * @defaultValue `version`
   */
  readonly wantedVersion?: number | undefined
  /**
   * A short string, at most 256 characters, that is the same for equal states and almost always differs for different
   * ones. Called between two applies, at the same index on each node, every 20 election timeouts, so update it as you
   * apply instead of reading the whole state. `version` is the version in force: change the computation only with a new
   * version.
   * @defaultValue none: states aren't compared
   */
  digest?(context: { readonly version: number }): string | Promise<string>
  /**
   * Streams the state as of the call. `apply` waits until a returned promise resolves, and continues while the chunks
   * are pulled. The first chunk is pulled in the same turn in which the iterable arrives.
   */
  snapshot(context: SnapshotContext): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>>
  /** Replaces the whole state. On rejection the old state must be intact. */
  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void>
}
