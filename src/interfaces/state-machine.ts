// What an application implements: the replicated state. One caller, in log order.
import type { LogIndex, SnapshotMeta, Term } from '../core/types.js'

export type { SnapshotMeta } from '../core/types.js'

/** The entry that `apply` is called for. */
export interface ApplyContext {
  /** Its place in the log. */
  readonly index: LogIndex
  /** The term of the leader that appended it. */
  readonly term: Term
  /** Log time at append, ms since 1970, never decreasing along the log: the only clock that `apply` may read. */
  readonly timestamp: number
  /** Rules to apply the command by, the same on every node: see `StateMachine.version`. The node always gives it. @defaultValue 1 */
  readonly version?: number | undefined
}

/** The moment of which a snapshot is taken. */
export interface SnapshotContext {
  /** The last entry that is applied. */
  readonly index: LogIndex
  /** The term of that entry. */
  readonly term: Term
  /** Aborts when the snapshot is given up: nobody reads its chunks any more. */
  readonly signal: AbortSignal
  /** Rules that hold here: until every member can apply newer ones, a snapshot must be one that older programs can restore. @defaultValue 1 */
  readonly version?: number | undefined
}

/**
 * The replicated application. Called by one caller, in log order; never concurrently with `restore`. Name the type of its commands
 * where they aren't bytes.
 */
export interface StateMachine<Command = Uint8Array, Result = unknown> {
  /**
   * MUST be deterministic: no clock but `context.timestamp`, no randomness, no I/O whose outcome can differ. A thrown
   * error stops the node (`RAFT_STATE_MACHINE`); to refuse a command, return a value. `command` is always decoded from
   * the log, also on the leader. After each start it runs again for the commands that the last snapshot doesn't hold.
   */
  readonly apply: (command: Command, context: ApplyContext) => Result | Promise<Result>
  /**
   * Called for each command on the node where it is proposed, before it is encoded: returns what goes into the log, or throws to refuse
   * it there, and `propose` rejects with that error. `version` is in force on this node, which may be behind.
   * @defaultValue none: every command goes into the log as it is
   */
  beforePropose?(command: Command, context: { readonly version: number }): unknown
  /**
   * The newest version of its rules that this program can apply, a whole number. Raise it when `apply` begins to treat a command in
   * another way, and keep the old way for `context.version` below it: all nodes change at the same index, when every member can.
   * @defaultValue 1
   */
  readonly version?: number | undefined
  /**
   * The version that this state asks for now, up to `version`. Keep it lower until a command needs the newer rules: so long, the older program
   * can come back. It is read after each batch of entries, must follow from the state alone, and never falls.
   * @defaultValue `version`
   */
  readonly wantedVersion?: number | undefined
  /**
   * A short text, at most 256 characters, that is the same for equal states and, as good as always, another one for others. Called
   * between two applies, on each node at the same index, every 20 election timeouts: so keep it up to date as you apply, rather
   * than to read the whole state. `version` is the one in force: compute it in another way only from another version on.
   * @defaultValue none: states aren't compared
   */
  digest?(context: { readonly version: number }): string | Promise<string>
  /**
   * Streams the state as of the call. `apply` waits until a returned promise resolves, and goes on while the chunks are
   * pulled. The first chunk is pulled in the same turn in which the iterable arrives.
   */
  snapshot(context: SnapshotContext): AsyncIterable<Uint8Array> | Promise<AsyncIterable<Uint8Array>>
  /** Replaces the whole state. On rejection the old state must be intact. */
  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta): Promise<void>
}
