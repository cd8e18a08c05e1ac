// What a simulated disk asks of the medium that a shipped log store keeps its log in, and what it gives that store.
import type { LogIndex } from '../../core/types.js'
import type { LogStore } from '../../interfaces/log-store.js'
import type { SimulationRandom } from '../base/prng.js'
import type { DiskHit } from './disk-watch.js'

/** A write that takes time on the disk, and may fail there. */
export interface MediumChange {
  /** The whole write is on the disk. */
  readonly commit: () => void
  /** The write was lost, but may have left a part. */
  readonly tear?: (() => void) | undefined
  /** Whether it is extra work of the store, and not the batch that the node wrote. @defaultValue false */
  readonly isBeside?: boolean | undefined
}

/** How the store of one incarnation reaches the disk. */
export interface MediumReach {
  /** Settles in the time that a read takes, and never once the process is dead. */
  readonly later: <T>(answer: () => T) => Promise<T>
  /** Settles in the same event, and never once the process is dead. */
  readonly now: <T>(answer: () => T) => Promise<T>
  readonly write: (change: MediumChange) => Promise<void>
  readonly disk: {
    readonly isFull: boolean
    readonly speed: { readonly failedOpenRatio?: number | undefined }
    wasHit(hit: DiskHit): void
    /** A call of the store rejected because of a fault of the disk. */
    callFailed(hit: DiskHit): void
  }
}

export interface LogMedium {
  /** The store of one incarnation. */
  store(reach: MediumReach): LogStore
  /** Damages the place that holds the entry. Returns false if the medium keeps track of the damage by itself. */
  rot(index: LogIndex): boolean
  readonly isRotten: boolean
  crash(random: SimulationRandom): void
  /** As it is now, without the changes that are under way. */
  copy(): LogMedium
}

/** How the disks of a run hold the log: as plain entries, or as a shipped store writes it. */
export type StoredAs = 'entries' | 'level' | 'wal'
