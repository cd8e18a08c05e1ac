// The messages between the run and a member's process.
import type { RaftStatus } from '../../../../dist/index.js'
import type { Change } from './member-feeds.js'
import type { Versioned } from './values.js'

export interface Address {
  readonly id: string
  readonly address: string
}

/** The command line of a member's process, as JSON. */
export interface MemberSettings extends Address {
  readonly library: string
  readonly directory: string
  readonly store: 'wal' | 'level'
  /** For each peer's port, the port of the proxy that is dialed instead. */
  readonly proxyPorts: Readonly<Record<number, number>>
}

export interface MemberCalls {
  start(bootstrap: readonly Address[] | null): Promise<void>
  status(): Promise<RaftStatus>
  transferLeadership(to: string): Promise<void>
  addMember(member: Address): Promise<void>
  removeMember(id: string): Promise<void>
  /**
   * Writes a batch, on the condition that the counter has the given version. Resolves with the counter's version
   * before the batch, and the size of the values written.
   * @param ttlMs - for the keys that begin with EXPIRING
   */
  write(
    counter: Versioned,
    writes: readonly Versioned[],
    ttlMs: number | null,
  ): Promise<{ found: number; sizeBytes: number }>
  get(keys: readonly string[]): Promise<Versioned[]>
  /** Reads the first entry with this prefix, if there is one. */
  first(prefix: string): Promise<Versioned[]>
  /** Reads the next page of an iterator over all keys, which it opens if necessary. An empty page closes it. */
  scan(): Promise<{ page: Versioned[]; sizeBytes: number }>
  /** Reads all entries with this prefix. */
  range(prefix: string): Promise<Versioned[]>
  /** Compacts the keys with this prefix, and returns their size on disk. */
  compactedSize(prefix: string): Promise<number>
  uploadCount(): Promise<number>
  /** Resolves when an upload has begun, and this many more entries are applied. */
  awaitUpload(entryCount: number): Promise<void>
  /** Starts the history of the watched database, and returns its current cursor. */
  startHistory(retentionBytes: number): Promise<string>
  /** Reads one change of the watched database. The feed stays open for the consumer's next call. */
  nextChange(consumer: string, after: string): Promise<Change>
  closeFeed(consumer: string): Promise<void>
  /** Returns the log index that all idle feeds have reached. */
  idleIndex(): Promise<number>
  backUp(file: string): Promise<void>
  /** Restores a backup into the member's directory. Call it before `start`. */
  restore(file: string): Promise<void>
}

export interface Request {
  readonly call: number
  readonly type: keyof MemberCalls
  readonly args: readonly unknown[]
}

/** The fields of an error that a call threw. */
export interface CallFailure {
  readonly code: string
  readonly message: string
  readonly outcome: 'rejected' | 'unknown'
  readonly retryable?: boolean
}

export type MemberMessage =
  | { readonly type: 'result'; readonly call: number; readonly value: unknown }
  | { readonly type: 'failure'; readonly call: number; readonly error: CallFailure }
  | { readonly type: 'snapshotReceived' }
  | { readonly type: 'fatal'; readonly reason: string }
