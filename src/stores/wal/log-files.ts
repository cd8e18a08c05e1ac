// What the append-only log needs of a file system, and no more: a few operations on whole files in one directory. So
// the simulator can put another file system below it and stop the machine at each operation. Decides nothing about a
// log.

import type { StorePlace } from '../../interfaces/log-store.js'

/** One directory, which belongs to one log at a time. */
export interface LogFiles {
  /** Named in errors. */
  readonly place: string
  /** For the node. */
  readonly storePlace?: StorePlace | undefined
  /** Makes the directory if it is missing, and locks it. Rejects with RAFT_LOCKED while another store has it. */
  lock(): Promise<void>
  /** Releases the lock. Idempotent. */
  unlock(): Promise<void>
  names(): Promise<readonly string[]>
  /**
   * Makes a file of zeros. When it resolves, all blocks of the file exist, so that writes into it don't change its
   * size. Its name may still be lost.
   */
  create(name: string, sizeBytes: number): Promise<void>
  open(name: string): Promise<LogFile>
  /** Replaces an existing file `to`. Durable when it resolves. */
  rename(from: string, to: string): Promise<void>
  /** The name may come back after a power cut. */
  remove(name: string): Promise<void>
  /** 32 bits that distinguish a new log from all others. */
  newSeed(): number
  /**
   * Calls back once, in about a second, and doesn't keep the process alive for it. The log then notes how far it has
   * come. Without this it does so only when it is opened and closed, and after a crash can't tell that more than the
   * last write is missing.
   */
  inAWhile?(work: () => void): void
}

/** A file whose size never changes. */
export interface LogFile {
  readonly sizeBytes: number
  /** Up to `sizeBytes` bytes from `position` on, fewer only at the end of the file, in their own memory. */
  read(position: number, sizeBytes: number): Promise<Uint8Array<ArrayBuffer>>
  /** Durable when it resolves. The caller doesn't change `bytes` before that. */
  write(position: number, bytes: Uint8Array): Promise<void>
  close(): Promise<void>
}
