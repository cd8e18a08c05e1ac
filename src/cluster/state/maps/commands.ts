// The commands of the replicated maps, and their answers.
import type { EntryKind } from './entry.js'
import type { StoreBudget } from './stores.js'

export type MapCommand = SetCommand | DeleteCommand

export interface SetCommand {
  readonly type: 'set'
  readonly map: string
  readonly key: string
  readonly value: Uint8Array
  /** Writes only if the key has this version; 0 means only if the key doesn't exist. */
  readonly ifVersion?: number
  /** Writes only if the key exists. Ignored before state version 4. */
  readonly ifExists?: true
  /** The key's time to live, in whole ms, measured on the replicated clock. */
  readonly ttlMs?: number
  /** The key is deleted when the process that set it ends. */
  readonly whileAlive?: true
  /** If set, the write leaves the key's existing expiry unchanged. */
  readonly keepsEnd?: true
  /**
   * The budget that the entry counts toward, if it belongs to a session store or cache. Ignored before state version 4.
   */
  readonly budget?: StoreBudget
  /**
   * The entry counts toward the budget `keyv`, which never evicts. Ignored before state version 7, where the entry is
   * the application's own. It isn't a value of `budget`, because older releases would take that for a session.
   */
  readonly isKeyv?: true
  /** Maximum number of session or cache entries in this map; further writes evict. Ignored before state version 4. */
  readonly maxKeys?: number
}

interface DeleteCommand {
  readonly type: 'delete'
  readonly map: string
  readonly key: string
  readonly ifVersion?: number
}

/**
 * Changes the `EntryKind` of map entries, and so the budget that they count toward. Their values and versions stay the
 * same. `mayBecome` defines the allowed changes. Requires state version 4.
 */
export interface MarkCommand {
  readonly type: 'mark'
  readonly map: string
  readonly keys: readonly string[]
  readonly kind: EntryKind
}

export type MapAnswer =
  | { readonly type: 'changed'; readonly version: number }
  /** The command's condition failed: the key doesn't exist, or its version doesn't match. */
  | { readonly type: 'other' }
  | { readonly type: 'full'; readonly limit: MapLimit }

/**
 * A limit that a map write can exceed. `sessions` and `cache` mean that the written entry alone is larger than the
 * whole budget for sessions or for caches.
 */
export type MapLimit = 'maps' | 'keys' | 'bytes' | 'keysOfProcess' | 'memory' | 'keyv' | StoreBudget
