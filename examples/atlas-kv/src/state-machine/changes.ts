// Change notifications for watchers, emitted as log entries modify database 0. All nodes report the same changes for an
// entry.
import type { ByteString } from './byte-string.js'
import type { ExpiryBranch } from './expiry-tree.js'
import type { KvEntry } from './stored-value.js'

export type Change =
  | { readonly type: 'put'; readonly key: ByteString; readonly entry: KvEntry }
  | { readonly type: 'delete'; readonly key: ByteString }
  /** Every key in the branch has expired, however many there are. The branch is immutable from now on. */
  | { readonly type: 'expire'; readonly branch: ExpiryBranch }
  /** All keys were deleted. */
  | { readonly type: 'flush' }

/**
 * Receives changes. Its methods are called while an entry is being applied, so they must be fast and must not throw.
 */
export interface ChangeListener {
  changed(change: Change): void
  /** Number of changes made so far by the entry being applied. */
  readonly changes: number
  /** Undoes all changes after the first `count`. */
  takeBack(count: number): void
  /** Marks the changes since the previous call as belonging to the entry at `index`. */
  applied(index: number): void
  /** Reports that the whole state was replaced by a snapshot taken at `index`. */
  replaced(index: number): void
}
