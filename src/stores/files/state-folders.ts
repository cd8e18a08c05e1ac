// The folders of the states on disk within a storage directory. They lie next to the log, so that one lock guards both,
// and so that they are copied, set aside and wiped together. The applications own what is in them.
import { join } from 'node:path'
import type { StateFolders } from '../../interfaces/log-store.js'
import { type DirectoryGuard, ensureDirectory } from './directory.js'

const STATES = 'states'

/** @param guard - the lock of the log in `directory` */
export function stateFoldersIn(directory: string, guard: DirectoryGuard): StateFolders {
  return {
    async folderOf(name) {
      const folder = join(directory, STATES, name)
      // Sync the new names, or a power cut could take a committed state along with its folder.
      // A dry run creates it too, because the state's `open` relies on it.
      await guard.guard(() => ensureDirectory(folder))
      return folder
    },
  }
}
