// Creates directories durably: with mode 0700, and with each new name synced in its parent. Callers are responsible for
// the files in them. Source: H53.
import { mkdir, stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import { hasCode } from '../../base/values.js'
import { openDescriptor } from './open-file.js'
import { exhaustionAdvice, retryWhileInUse } from './exhaustion.js'

const OWNER_ONLY = 0o700
/** Error codes from systems that don't support syncing a directory. A failing disk gives EIO instead. */
const SYNC_UNSUPPORTED_CODES = ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EISDIR', 'EBADF'] as const

/** Runs disk writes only while this process still holds the lock on the storage directory. */
export interface DirectoryGuard {
  guard<T>(write: () => Promise<T>): Promise<T>
  /** Whether the directory is open only for reading, so that nothing may be created or cleaned up. */
  readonly isReadOnly?: boolean | undefined
}

/** Creates, renames or deletes a file under the lock. While the file is in use, checks the lock again and retries. */
export function changeFile(lock: DirectoryGuard, change: () => Promise<void>): Promise<void> {
  return retryWhileInUse(() => lock.guard(change))
}

/** Validates the `directory` option and returns its absolute path, without I/O. Throws RAFT_INVALID_OPTION. */
export function directoryOption(directory: unknown): string {
  if (typeof directory === 'string' && directory !== '') return resolve(directory)
  const text = `directory is ${JSON.stringify(directory)}: give the path of a directory`
  throw new RaftError('RAFT_INVALID_OPTION', text)
}

/** Durably creates `directory` (absolute), by default with any missing parents, with mode 0700. Rejects with RAFT_STORAGE. */
export async function ensureDirectory(
  directory: string,
  { withParents = true }: { withParents?: boolean } = {},
): Promise<void> {
  try {
    // Create them one by one. Node's recursive mkdir loops forever on a file system that fails with ENOENT, as /proc
    // does.
    for (const missing of withParents ? await missingPaths(directory) : [directory]) {
      await mkdir(missing, { mode: OWNER_ONLY }).catch(unlessItExists)
      await syncDirectory(dirname(missing))
    }
  } catch (error) {
    throw fileFailure(`The directory '${directory}' can't be created or used`, error)
  }
}

/** Returns the missing directories of a path, outermost first. */
async function missingPaths(directory: string): Promise<readonly string[]> {
  const paths: string[] = []
  for (let at = directory; !(await exists(at)) && at !== dirname(at); at = dirname(at)) paths.unshift(at)
  return paths
}

async function exists(path: string): Promise<boolean> {
  try {
    await stat(path)
    return true
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false
    throw error
  }
}

/** Ignores EEXIST, because another process may have just created the directory. */
function unlessItExists(error: unknown): void {
  if (!hasCode(error, 'EEXIST')) throw error
}

/**
 * Fsyncs a directory, and returns whether the file system supports that; SMB, 9p and Docker Desktop shares may not.
 * Rejects with the system's error if a supported sync fails.
 */
export async function syncDirectory(directory: string): Promise<boolean> {
  // Windows can't open a directory to sync it. Its file system journal makes renames durable in order.
  if (process.platform === 'win32') return true
  try {
    const descriptor = await openDescriptor(directory, 'r')
    await descriptor.sync().finally(() => descriptor.close())
    return true
  } catch (error) {
    if (hasCode(error, ...SYNC_UNSUPPORTED_CODES)) return false
    throw error
  }
}

/** Wraps a file system error in RAFT_STORAGE. Such failures are never retried (H78). */
export function fileFailure(what: string, error: unknown): RaftError {
  if (isRaftError(error)) return error
  const reason = textOf(error)
  const advice = exhaustionAdvice(error) ?? 'Check the disk, its free space and its permissions'
  return new RaftError('RAFT_STORAGE', `${what}: ${reason}. ${advice}, then start the node again.`, {
    cause: error,
    outcome: 'unknown',
  })
}
