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
  /** Writes only if the key exists. Ignored before version 4. */
  readonly ifExists?: true
  /** The key's time to live, in whole ms, measured on the replicated clock. */
  readonly ttlMs?: number
  /** The key is deleted when the process that set it ends. */
  readonly whileAlive?: true
  /** If set, the write leaves the key's existing expiry unchanged. */
  readonly keepsEnd?: true
  /** The budget of the entry, if it isn't the application's own. Ignored before version 4, as is `maxKeys`. */
  readonly budget?: StoreBudget
  /** How many entries of that budget the map may hold. */
  readonly maxKeys?: number
}

interface DeleteCommand {
  readonly type: 'delete'
  readonly map: string
  readonly key: string
  readonly ifVersion?: number
}

/**
 * Changes the kind of entries, but neither their values nor their versions. From version 4. `mayBecome` says which
 * entries it affects.
 */
export interface MarkCommand {
  readonly type: 'mark'
  readonly map: string
  readonly keys: readonly string[]
  readonly kind: EntryKind
}

export type MapAnswer =
  | { readonly type: 'changed'; readonly version: number }
  /** The key doesn't exist, or its version doesn't match. */
  | { readonly type: 'other' }
  | { readonly type: 'full'; readonly limit: MapLimit }

/** `sessions` and `cache`: the entry is larger than that whole budget. */
export type MapLimit = 'maps' | 'keys' | 'bytes' | 'keysOfProcess' | 'memory' | StoreBudget
