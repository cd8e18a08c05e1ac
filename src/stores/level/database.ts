// The part of an abstract-level database that the log store uses, and its byte encoding options. It is a structural
// type, because `Level` itself is not assignable to AbstractLevel<any, ...> under exactOptionalPropertyTypes.

import type { LogMarkers, LogOpenOptions, StateFolders, StorePlace } from '../../interfaces/log-store.js'

/** Options that encode keys and values as bytes, regardless of the database's default encodings. */
export interface BytesOptions {
  readonly keyEncoding: 'view'
  readonly valueEncoding: 'view'
}

/** Encoding options passed with every operation. */
export const BYTES: BytesOptions = Object.freeze({ keyEncoding: 'view', valueEncoding: 'view' })

/** A range of keys. */
export interface LevelRange extends BytesOptions {
  readonly gt?: Uint8Array
  readonly gte?: Uint8Array
  readonly lt?: Uint8Array
  readonly limit?: number
  /** Set to false to read only keys. Values are then empty. */
  readonly values?: boolean
  /**
   * Maximum bytes returned by one `nextv`, which always returns at least one record. Databases without native memory
   * ignore it.
   */
  readonly highWaterMarkBytes?: number
}

/**
 * Iterates over a snapshot taken when the iterator was created. Must be closed, or the database's `close` blocks (H90).
 */
export interface LevelIterator {
  nextv(size: number): Promise<[Uint8Array, Uint8Array][]>
  close(): Promise<void>
}

/** A batch of operations that is applied atomically. */
export interface LevelBatch {
  put(key: Uint8Array, value: Uint8Array, options: BytesOptions): unknown
  del(key: Uint8Array, options: { readonly keyEncoding: 'view' }): unknown
  /** Writes the batch. With `sync`, resolves once it is durable; in-memory databases ignore the flag. */
  write(options: { readonly sync: boolean }): Promise<void>
  close(): Promise<void>
}

/** The part of an abstract-level (3 or later) database that LevelLogStore uses; `level` and `memory-level` have it. */
export interface LevelDatabase {
  /** Directory of the database, if it has one; named in errors. */
  readonly location?: string
  readonly supports: { readonly implicitSnapshots?: boolean }
  open(): Promise<void>
  close(): Promise<void>
  /** Resolves to the value, or undefined if the key doesn't exist. */
  get(key: Uint8Array, options: BytesOptions): Promise<Uint8Array | undefined>
  batch(): LevelBatch
  iterator(options: LevelRange): LevelIterator
  /** Deletes all keys in the range. Neither atomic nor durable. */
  clear(options: LevelRange): Promise<void>
  /**
   * Reclaims the disk space of deleted keys in `first..last`, while reads and writes continue. Only needed for
   * databases that don't reclaim it promptly on their own. `close` waits for it.
   */
  compactRange?(first: Uint8Array, last: Uint8Array, options: BytesOptions): Promise<void>
  /** Information about the database's location, passed on to the node. Optional. */
  readonly storePlace?: StorePlace | undefined
  /** The store for the log's markers (small named records), which is passed on to the node. Optional. */
  readonly markers?: LogMarkers | undefined
  /** The folders for states on disk, passed on to the node. Optional. */
  readonly stateFolders?: StateFolders | undefined
  /** If present, called instead of `open`, with the options of `LogStore.open`. */
  openLog?(options: LogOpenOptions): Promise<void>
  /** Resolves to the database's size on disk, in bytes. Optional. */
  sizeBytes?(): Promise<number>
  /**
   * Called before `close` if no write has failed. Lets a database finalize its files so that later corruption of the
   * last write can be detected.
   */
  seal?(): Promise<void>
}

/** A database that the library manages. An application's keeps one record per entry, because its code may read them. */
export interface OwnDatabase extends LevelDatabase {
  readonly allowsBatchRecords: true
}
