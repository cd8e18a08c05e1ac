// What a LevelStore needs from the disk. `level-databases.ts` implements it with LevelDB, and the simulator in memory.
import type { AbstractIterator, AbstractIteratorOptions, AbstractLevel } from 'abstract-level'
import type { NodeOpenContext, ProgressLog } from '../../node/layer-access.js'

/** The read methods of an abstract-level database with the key encoding `utf8` and the value encoding `buffer`. */
export interface Reader extends Pick<AbstractLevel<unknown, string, Buffer>, 'getSync' | 'getMany' | 'snapshot'> {
  iterator(options: AbstractIteratorOptions<string, Buffer>): AbstractIterator<unknown, string, Buffer>
}

export type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: string }

/** One of LevelDB's table files. */
export interface Table {
  readonly level: number
  readonly sizeBytes: number
  /** The table's first key. It may be inexact, so use it only as a hint. */
  readonly firstKey: string
}

/** The table files of a database. */
export interface Tables {
  /** The size at which LevelDB ends a table. */
  readonly tableBytes: number
  list(): Table[]
  /** Whether the folder still holds a table that a compaction has replaced, because an iterator needs or needed it. */
  hasReplacedTables(): Promise<boolean>
  /** Estimates the bytes that the tables use for a range of LevelDB keys. */
  sizeOf(gte: string, lt: string): Promise<number>
  /** Measures the free space on the volume, and the part of it that optional work must leave free. */
  space(): Promise<{ readonly freeBytes: number; readonly reserveBytes: number }>
  /**
   * Starts to compact the LevelDB keys `first..last`. This flushes the memtable, so it counts as a write until the
   * returned promise resolves. From then on, writes may continue.
   */
  startCompaction(first: string, last: string): Promise<{ readonly done: Promise<void> }>
}

export interface WriteOptions {
  /**
   * Whether the write fills a database that isn't in use yet. Such a write isn't numbered, because the write counter
   * would make every table overlap all others.
   */
  readonly isBulkLoad?: boolean
}

export interface Database {
  readonly reader: Reader
  /** Omitted by a database in memory, which needs neither compaction nor verification. */
  readonly tables?: Tables
  /** Writes the operations atomically, and resolves once they are durable. Calls never overlap. */
  write(operations: readonly Operation[], options?: WriteOptions): Promise<void>
  close(): Promise<void>
  /** Closes and deletes the database. */
  destroy(): Promise<void>
}

/**
 * The databases of one state: the current one, one that a Raft snapshot is being restored into, and scratch databases.
 */
export interface Databases {
  /** Opens the database that holds the state's last commit to disk, and deletes those left over from restores and views. */
  openCurrent(log: ProgressLog): Promise<Database>
  /** Creates an empty database. */
  openNext(): Promise<Database>
  /** Creates an empty database whose writes needn't be durable, and which never becomes the current one. */
  openScratch(): Promise<Database>
  /** Atomically and durably makes `database` the one that `openCurrent` finds. */
  makeCurrent(database: Database): Promise<void>
}

/** The argument of a LevelState's `disk.open`. */
export interface LevelOpenContext extends NodeOpenContext {
  /** Set by the test harness. Returns the databases to use instead of LevelDB, in which case `folder` isn't read. */
  readonly simulatedDatabases?: () => Databases
}
