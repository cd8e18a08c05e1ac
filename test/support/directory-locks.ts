// What tests must know about a directory that a store has open.
import { basename } from 'node:path'

/** How an error names this process as the directory's owner. The named pipe that is the lock on Windows has no pid. */
export const LOCK_OWNER: string = process.platform === 'win32' ? 'another process' : `process ${process.pid}`

/**
 * Options for `cp` that leave out the locks. In a copy, ours would look like those of an owner that just crashed on
 * another machine, and on Windows LevelDB's can't be read.
 */
export const WITHOUT_LOCKS = {
  recursive: true,
  filter: (path: string): boolean => !/^(lock-|owner-|LOCK$)/.test(basename(path)),
}
