// What a simulated disk reports to the judges: which writes are durable, what failed, and what its faults hit.
import type { LogIndex } from '../../core/types.js'
import type { LogWrite } from '../../interfaces/log-store.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'

/** What a fault of the disk hit. */
export type DiskHit =
  | 'failedWrite'
  | 'noSpace'
  | 'hungWrite'
  | 'failedOpenAtStart'
  | 'failedOpenWhileRunning'
  | 'writeAfterFailedOpen'
  | 'damageAtOpen'
  | 'damageAtRead'
  | 'failedSnapshot'
  | 'hungSnapshot'
  | 'snapshotDamage'

export interface DiskWatch {
  /** The batch is durable. The store that wrote it hears of it in the same event. */
  onDurable?(batch: LogWrite): void
  /** The write under way failed, or damage was found. */
  onFailed?(): void
  /** A fault hit something. */
  onHit?(hit: DiskHit): void
  /** Entries up to `index` are about to be forgotten, so a snapshot must hold them by now. */
  onForget?(index: LogIndex, isReset: boolean): void
  /** A snapshot is durable. */
  onSnapshot?(snapshot: StoredSnapshot): void
  /** The caller broke the contract of LogStore. */
  onMisuse?(problem: string): void
}
