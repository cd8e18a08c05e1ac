// The file system operations for quarantining a damaged folder. There is deliberately no delete operation.
import { readdir, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { DirectoryLock } from '../../stores/files/directory-lock.js'
import { syncDirectory } from '../../stores/files/directory.js'
import { retryWhileInUse } from '../../stores/files/exhaustion.js'
import { logFolder } from '../../stores/files/log-kind.js'
import { hasCode } from '../../base/values.js'

/** An interface, so that the simulator can supply its own implementation. */
export interface Folders {
  /** Lists a directory. Returns an empty list if it doesn't exist. */
  namesIn(directory: string): Promise<readonly string[]>
  /** Runs `work` while no other process can use the folder. @throws RaftError RAFT_LOCKED */
  holding<T>(folder: string, work: () => Promise<T>): Promise<T>
  /** Renames a folder. The rename is durable when the promise resolves. */
  rename(folder: string, to: string): Promise<void>
}

export const systemFolders: Folders = {
  namesIn: (directory) => readdir(directory).catch((error) => (hasCode(error, 'ENOENT') ? [] : Promise.reject(error))),

  async holding(folder, work) {
    const lock = new DirectoryLock(logFolder(folder, 'wal'))
    try {
      await lock.take()
      return await lock.guard(work)
    } finally {
      await lock.release()
    }
  },

  async rename(folder, to) {
    // A later attempt can't move a new owner's log, because Windows renames no folder that has open files.
    await retryWhileInUse(() => rename(folder, to))
    await syncDirectory(dirname(to))
  },
}
