// The events that a simulated disk reports to the checkers: durable writes, failures, and the operations that faults
// affected.
import type { LogIndex } from '../../core/types.js'
import type { LogWrite } from '../../interfaces/log-store.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'

/** The kind of operation that a disk fault affected. */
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
  | 'failedCommit'
  | 'hungCommit'
  | 'stateDamage'

export interface DiskListener {
  /** Called when a batch becomes durable. The store that wrote it is notified in the same event. */
  onDurable?(batch: LogWrite): void
  /** Called when the in-flight write fails or corruption is detected. */
  onFailed?(): void
  /** Called when an injected disk fault affects an operation. */
  onHit?(hit: DiskHit): void
  /** Called before entries up to `index` are discarded. A snapshot must already cover them. */
  onCompact?(index: LogIndex, isReset: boolean): void
  /** Called when a snapshot becomes durable. */
  onSnapshot?(snapshot: StoredSnapshot): void
  /** Called when the caller violates the LogStore contract. */
  onMisuse?(problem: string): void
}
