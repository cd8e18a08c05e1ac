// The interface through which a simulated disk controls the states that a state machine keeps on it, and the function
// that distinguishes a checkpoint from a full snapshot.
import type { RaftError } from '../../base/errors.js'
import type { LogMarkers } from '../../interfaces/log-store.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'

/** Describes a snapshot on a simulated disk, complete or still being written. */
export interface SnapshotOrigin {
  readonly meta: SnapshotMeta
  /** Whether the snapshot was received from the leader. */
  readonly isReceived: boolean
  hasChunks: boolean
  /** The states on disk that the snapshot omits, known once its first chunk is written; empty for a full snapshot. */
  omitted: readonly string[]
}

export interface StatesOnDisk {
  /** Whether the node must fail to start until an operator has repaired its states. */
  readonly isUnusable?: boolean
  readonly isCommitting: boolean
  /** The store for the marker that records a damaged state. @defaultValue the store of all other markers */
  readonly markers?: Pick<LogMarkers, 'read' | 'write'> | undefined
  /** Reports the space of the volume that holds the states, the log and the snapshots. Omitted if it is unknown. */
  readonly space?: (() => Promise<VolumeSpace>) | undefined
  /** Whether a fault that was injected into the states on disk explains why the node failed. */
  explains?(error: RaftError): boolean
  onSnapshot?(step: 'begun' | 'stored' | 'aborted', origin: SnapshotOrigin): void
  crash(): void
  calm(): void
  /** Returns a copy of the states' durable contents, which `replaceBy` can restore. */
  copy(): unknown
  /**
   * Replaces the states' contents with `copy` after the log was rolled back or wiped. `copy` is undefined for a wipe.
   */
  replaceBy(copy: unknown): void
}

/** The origin of each snapshot on a simulated disk. */
export const ORIGINS: WeakMap<StoredSnapshot, SnapshotOrigin> = new WeakMap()

/**
 * The first bytes of a checkpoint. They are duplicated from the library, so that a change of the stored format is
 * noticed.
 */
const CHECKPOINT_MAGIC = 'HRSTSESS\x02'
/** The offset of the state names in a checkpoint, which follow the magic bytes and the names' length. */
const NAMES_OFFSET = 13

/** Returns the states on disk that a snapshot omits, given its first chunk. Only a checkpoint omits any. */
export function omittedBy(chunk: Uint8Array): readonly string[] {
  if (String.fromCharCode(...chunk.subarray(0, CHECKPOINT_MAGIC.length)) !== CHECKPOINT_MAGIC) return []
  const end = NAMES_OFFSET + (chunk[NAMES_OFFSET - 1] ?? 0)
  return String.fromCharCode(...chunk.subarray(NAMES_OFFSET, end)).split(' ')
}
