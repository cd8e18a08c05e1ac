// Everything that a node keeps, in one directory: the log in append-only files, snapshots next to it. Owns the names in
// the directory, not their content.
import { join } from 'node:path'
import type { RaftStorage } from '../../interfaces/snapshot-store.js'
import { checkKeys } from '../../option-checks.js'
import { directoryOption } from '../files/directory.js'
import { FileSnapshotStore } from '../files/index.js'
import { logFolder, refuseOtherLog } from '../files/log-kind.js'
import { DirectoryFiles } from './directory-files.js'
import { WalLogStore, type WalLogStoreOptions } from './wal-log-store.js'

/** Options of `walStorage`. */
export type WalStorageOptions = Pick<WalLogStoreOptions, 'directory' | 'segmentBytes'>

const SNAPSHOTS = 'snapshots'

/** The files of a log in the directory of a storage, which may hold a LevelDB log already. */
class StorageFiles extends DirectoryFiles {
  readonly #storage: string

  constructor(storage: string) {
    super(logFolder(storage, 'wal'))
    this.#storage = storage
  }

  override async lock(): Promise<void> {
    await refuseOtherLog(this.#storage, 'wal')
    await super.lock()
  }
}

/**
 * Append-only log and file snapshots in one directory: `new RaftNode({ ...walStorage({ directory: 'data' }), ... })`.
 * Touches nothing until the node starts. The start then fails with RAFT_LOCKED if the directory is in use, and with
 * RAFT_IDENTITY if it holds a log of `levelStorage`.
 */
export function walStorage(options: WalStorageOptions): RaftStorage {
  checkKeys(options, ['directory', 'segmentBytes'], 'option of walStorage')
  const { directory, segmentBytes } = options
  const location = directoryOption(directory)
  const files = new StorageFiles(location)
  return {
    logStore: new WalLogStore({ directory: logFolder(location, 'wal'), segmentBytes, files }),
    snapshotStore: new FileSnapshotStore({ directory: join(location, SNAPSHOTS) }, files.storePlace),
  }
}
