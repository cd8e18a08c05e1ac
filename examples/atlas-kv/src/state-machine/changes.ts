// Reports what entries change in database 0, as it happens, to watchers. All nodes report the same changes for an entry.
import type { ByteString } from './byte-string.js'
import type { ExpiryBranch } from './expiry-tree.js'
import type { KvEntry } from './stored-value.js'

export type Change =
  | { readonly type: 'put'; readonly key: ByteString; readonly entry: KvEntry }
  | { readonly type: 'delete'; readonly key: ByteString }
  /** All keys of the branch, however many. It never changes again. */
  | { readonly type: 'expire'; readonly branch: ExpiryBranch }
  /** Of all keys. */
  | { readonly type: 'flush' }

/** Its methods run while an entry is applied, so they must be quick, and never throw. */
export interface ChangeFollower {
  changed(change: Change): void
  /** How many changes the entry that is being applied has made. */
  readonly changes: number
  /** Undoes all changes after the first `count`. */
  takeBack(count: number): void
  /** The changes since the last call were those of this entry. */
  applied(index: number): void
  /** The whole state was replaced by that of this index. */
  replaced(index: number): void
}
