// How a simulated disk drives the states that a state machine keeps on it, and how it tells a checkpoint from a full
// snapshot. Only `npm run sim` has such states.
import type { RaftError } from '../../errors.js'
import type { LogMarkers } from '../../interfaces/log-store.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'

/** A snapshot that is being written to a simulated disk, or has been. */
export interface SnapshotOrigin {
  readonly meta: SnapshotMeta
  /** Whether it comes from the leader. */
  readonly isReceived: boolean
  hasChunks: boolean
  /** The states that it omits, known from its first chunk on; none for a full snapshot. */
  omitted: readonly string[]
}

export interface StatesOnDisk {
  /** Whether a start must fail until an operator has stepped in. */
  readonly isUnusable: boolean
  readonly isCommitting: boolean
  /** Holds the marker of a damaged state. */
  readonly markers: Pick<LogMarkers, 'read' | 'write'>
  /** Whether an injected fault of the states explains why the node failed. */
  explains(error: RaftError): boolean
  onSnapshot(step: 'begun' | 'stored' | 'aborted', origin: SnapshotOrigin): void
  crash(): void
  calm(): void
  /** Returns the durable contents, for `replaceBy`. */
  copy(): unknown
  /** Called after the log was rolled back or wiped. `copy` is undefined for a wipe. */
  replaceBy(copy: unknown): void
}

/** The origin of each snapshot on a simulated disk. */
export const ORIGINS: WeakMap<StoredSnapshot, SnapshotOrigin> = new WeakMap()

/** Spelled out here, so that a change of the stored format is noticed. */
const CHECKPOINT_MAGIC = 'HRSTSESS\x02'
/** The magic and the length of the names. */
const NAMES_OFFSET = 13

/** Returns the states that a snapshot with this first chunk omits; none unless it is a checkpoint. */
export function omittedBy(chunk: Uint8Array): readonly string[] {
  if (String.fromCharCode(...chunk.subarray(0, CHECKPOINT_MAGIC.length)) !== CHECKPOINT_MAGIC) return []
  const end = NAMES_OFFSET + (chunk[NAMES_OFFSET - 1] ?? 0)
  return String.fromCharCode(...chunk.subarray(NAMES_OFFSET, end)).split(' ')
}
