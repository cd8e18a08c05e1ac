// The contract of a state machine that keeps its state on disk. The node decides when to commit the state and tracks
// the applied index, so the application never has to compute or compare log indexes, or skip entries.
import type { LogIndex } from '../core/types.js'

/** The argument of `StateDisk.open`. */
export interface StateOpenContext {
  /**
   * An existing folder for this state alone, next to the log and protected by the log's lock. Undefined if the log
   * store has no directory, as with `memoryStorage()`. In that case, `open` should throw if it needs a folder.
   */
  readonly folder: string | undefined
  /**
   * Reports damage that was found outside `apply`, `snapshot`, `digest` and `commit`, for example by a query. The node
   * stops with RAFT_CORRUPTION, and doesn't start on this state again.
   */
  readonly reportCorruption: (error: unknown) => void
}

/** What `StateDisk.commit` stores together with the changes. */
export interface StateCommit {
  /** Index of the last applied entry, which increases with each commit. */
  readonly index: LogIndex
  /** The library's record of this commit, including the results of session commands. Store it unchanged under `index`. */
  readonly receipt: Uint8Array
  /**
   * The stored commit records (receipts) up to and including this index should be deleted, because startup reads all of
   * them. Always below `index`.
   */
  readonly keepAfter: LogIndex
}

/**
 * Keeps a state machine's state on disk. Changes made by `apply` or `restore` must not survive a crash until `commit`
 * is called, so keep them in a write buffer or an open transaction. Queries must see those changes. Each method may be
 * synchronous.
 *
 * Changes that aren't yet committed to disk come from commands that were already acknowledged to clients. If such
 * changes may have been lost, as when SQLite rolls back after an error in a query, then `apply`, queries and `commit`
 * must throw, and store nothing, until the next `open`. The node can't detect that loss: it assumes that a stored
 * commit record (receipt) covers every earlier change.
 */
export interface StateDisk {
  /**
   * Opens the state as of the last commit, and returns all stored commit records (receipts), in any order; none for a
   * new state. Called before any other method of the state machine, and possibly again after `close`.
   */
  open(context: StateOpenContext): readonly Uint8Array[] | Promise<readonly Uint8Array[]>
  /**
   * Atomically stores `commit.receipt` and all changes up to this call, and resolves once they would survive a power
   * cut. Only one commit runs at a time, about every 100 ms while commands arrive. Applies and queries continue in the
   * meantime, and their changes belong to the next commit. A failed commit stops the node, and is never retried.
   */
  commit(commit: StateCommit): void | Promise<void>
  /** Drops uncommitted changes and releases the state. Also called after a failed `open`. */
  close(): void | Promise<void>
}
