// Lets the node check a snapshot's file, which other programs can delete. A method would become part of the public
// interface, and wrappers of the store wouldn't forward it.
import { processWide } from './process-wide.js'

/** What a check has found out about a snapshot's file. Other builds read this, so its shape must not change. */
export interface SnapshotFileStatus {
  /** The file's path, if it is known to be deleted or truncated. */
  readonly lostPath?: string
}

/** Never rejects. */
export type SnapshotCheck = () => Promise<SnapshotFileStatus>

/** The check of each snapshot file. The key is its `meta`, which even a wrapper that encrypts passes on. */
export const snapshotChecks: WeakMap<object, SnapshotCheck> = processWide('snapshot-checks', () => new WeakMap())
