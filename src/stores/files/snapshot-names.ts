// The names of snapshot files. They end in `.snapshot`, because `jest -u` deletes every `.snap` file in its project.
// A directory may still have a `.snap` file: from helios-raft 0.1 as its only name, or from 0.2 as a hard link.
import { join } from 'node:path'
import type { LogIndex } from '../../core/types.js'

/** The folder of the snapshots within a storage directory. */
export const SNAPSHOTS_FOLDER = 'snapshots'

/**
 * The file that marks a restored store until its first start. It is named like an unfinished snapshot, so that 0.2,
 * which knows no such marker, deletes it at a start too.
 */
export const RESTORE_MARKER = 'local-0.tmp'

const NAME = /^snapshot-(\d{16})-(\d{16})\.snap(?:shot)?$/

/** Sort key of a committed snapshot. */
export interface SnapshotPosition {
  readonly index: LogIndex
  /** Commit sequence number. Of two snapshots at the same index, the later one wins. */
  readonly sequence: number
}

/** The paths at which a snapshot may be. If both exist, the first one counts. */
export type SnapshotPaths = readonly [path: string, oldPath: string]

/** Returns the file name for a snapshot, zero-padded so that names sort by position. */
export function snapshotFileName({ index, sequence }: SnapshotPosition, suffix: string = 'snapshot'): string {
  const digits = (value: number) => String(value).padStart(16, '0')
  return `snapshot-${digits(index)}-${digits(sequence)}.${suffix}`
}

export function snapshotPaths(directory: string, position: SnapshotPosition): SnapshotPaths {
  return [join(directory, snapshotFileName(position)), join(directory, snapshotFileName(position, 'snap'))]
}

/** Parses either name of a snapshot file. Returns null for any other name. */
export function parseSnapshotFileName(name: string): SnapshotPosition | null {
  const match = NAME.exec(name)
  return match === null ? null : { index: Number(match[1]), sequence: Number(match[2]) }
}
