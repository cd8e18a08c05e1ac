// Read-only commands as plain data. Clients run them on any node, and transactions carry them through the log.
import type { ByteString } from './byte-string.js'
import type { StoredValue } from './stored-value.js'

export type KvQuery =
  | { readonly type: 'get'; readonly key: ByteString }
  | { readonly type: 'getMany'; readonly keys: readonly ByteString[] }
  | { readonly type: 'exists'; readonly keys: readonly ByteString[] }
  | { readonly type: 'length'; readonly key: ByteString }
  /** Returns the key's expiry: -1 if it never expires, -2 if the key doesn't exist. */
  | { readonly type: 'expiry'; readonly key: ByteString; readonly as: ExpiryForm }
  /** Returns the number of keys. */
  | { readonly type: 'size' }
  | { readonly type: 'keys'; readonly pattern: ByteString }
  | ScanQuery

/** Returns a page of keys, and the cursor to continue from. */
export interface ScanQuery {
  readonly type: 'scan'
  /** 0 to start a scan, then the cursor from the previous result until that is 0 again. Below 2^32. */
  readonly cursor: number
  /** Number of keys to examine. */
  readonly count: number
  readonly pattern: ByteString
}

/** How an expiry is reported: as the remaining time or as a Unix time, in ms or seconds. */
export type ExpiryForm = 'msLeft' | 'secondsLeft' | 'ms' | 'seconds'

export type QueryValue = StoredValue | null | number | readonly QueryValue[]
