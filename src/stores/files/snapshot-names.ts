// The two names of a snapshot file, which are hard links. `jest -u` deletes every `.snap` file in its project, and
// release 0.1 reads no other suffix. Either name is enough to read the snapshot, and to restore the other.
import { dirname, join } from 'node:path'
import type { LogIndex } from '../../core/types.js'
import { textOf } from '../../base/errors.js'
import type { SnapshotFileStatus } from '../../base/snapshot-checks.js'
import { hasCode } from '../../base/values.js'
import { type DirectoryGuard, syncDirectory } from './directory.js'
import { EXACT, fileCall } from './file-calls.js'

const NAME = /^snapshot-(\d{16})-(\d{16})\.snap(?:shot)?$/

/** Sort key of a committed snapshot. */
export interface SnapshotPosition {
  readonly index: LogIndex
  /** Commit sequence number. Of two snapshots at the same index, the later one wins. */
  readonly sequence: number
}

/** The paths of a snapshot file. If copying has split them into two files, the first one counts. */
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

/**
 * Checks that a file of at least `sizeBytes` exists, and durably restores a missing name. It never replaces a file,
 * because of two copies either may be the intact one. Never rejects.
 */
export async function checkAndLink(
  [path, oldPath]: SnapshotPaths,
  { sizeBytes, guard }: { readonly sizeBytes: number; readonly guard: DirectoryGuard },
): Promise<SnapshotFileStatus> {
  const sizes = await Promise.all([sizeAt(path), sizeAt(oldPath)]).catch(() => null)
  // An error such as EIO or ESTALE doesn't prove a loss.
  if (sizes === null) return {}
  const [size, oldSize] = sizes
  if ((size ?? oldSize ?? -1) < sizeBytes) return { lostPath: path }
  if ((size !== null && oldSize !== null) || guard.isReadOnly === true) return {}
  const [existing, missing] = size === null ? [oldPath, path] : [path, oldPath]
  try {
    await guard.guard(async () => {
      await fileCall('link', existing, missing)
      await syncDirectory(dirname(missing))
    })
    return {}
  } catch (error) {
    // NFS may repeat a request that has succeeded. A lost lock is reported by the log.
    return hasCode(error, 'EEXIST', 'RAFT_LOCKED') ? {} : { linkProblem: textOf(error) }
  }
}

/** Resolves to the size of a file in bytes; null if it doesn't exist. */
async function sizeAt(path: string): Promise<number | null> {
  try {
    return Number((await fileCall('stat', path, EXACT)).size)
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return null
    throw error
  }
}
