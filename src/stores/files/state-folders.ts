// The folders for states on disk within a storage directory. They are next to the log, so that one lock guards both and
// they are copied, moved and wiped together. The application owns their contents.
import { join } from 'node:path'
import type { StateFolders } from '../../interfaces/log-store.js'
import { type DirectoryGuard, ensureDirectory } from './directory.js'
import { directoryBytes } from './space.js'

const STATES = 'states'

/** Provides the state folders within `directory`. @param guard - the lock of the log in `directory` */
export function stateFoldersIn(directory: string, guard: DirectoryGuard): StateFolders {
  return {
    async folderOf(name) {
      const folder = join(directory, STATES, name)
      // Create the folder durably, or a power cut could lose it along with a committed state. A dry run of
      // `recoverCluster` creates it too, because the state's `open` relies on it.
      await guard.guard(() => ensureDirectory(folder))
      return folder
    },
    sizeBytes: () => directoryBytes(join(directory, STATES)),
  }
}
