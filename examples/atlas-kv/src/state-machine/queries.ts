// The commands that only read, as plain data: clients run them on any node, and a transaction carries them through the log.
import type { ByteString } from './byte-string.js'
import type { StoredValue } from './stored-value.js'

export type KvQuery =
  | { readonly type: 'get'; readonly key: ByteString }
  | { readonly type: 'getMany'; readonly keys: readonly ByteString[] }
  | { readonly type: 'exists'; readonly keys: readonly ByteString[] }
  | { readonly type: 'length'; readonly key: ByteString }
  /** -1 for a key that never expires, -2 for none. */
  | { readonly type: 'expiry'; readonly key: ByteString; readonly as: ExpiryForm }
  /** Number of keys. */
  | { readonly type: 'size' }
  | { readonly type: 'keys'; readonly pattern: ByteString }
  | ScanQuery

/** A few of the keys, and the cursor to continue from. */
export interface ScanQuery {
  readonly type: 'scan'
  /** 0 to begin; then the first item of the last answer, until that is 0 again. Below 2^32. */
  readonly cursor: number
  /** How many keys to look at. */
  readonly count: number
  readonly pattern: ByteString
}

/** A time that is left, or a time since 1970. */
export type ExpiryForm = 'msLeft' | 'secondsLeft' | 'ms' | 'seconds'

export type QueryValue = StoredValue | null | number | readonly QueryValue[]
