// All of a node's storage in one directory: the log in append-only files, and snapshots next to it. This file only
// defines the directory layout.
import { join } from 'node:path'
import type { StateFolders } from '../../interfaces/log-store.js'
import type { NodeLogOpenOptions } from '../../interfaces/node-log-options.js'
import type { RaftStorage } from '../../interfaces/snapshot-store.js'
import { checkKeys } from '../../base/option-checks.js'
import { directoryOption } from '../files/directory.js'
import { FileSnapshotStore } from '../files/index.js'
import { logFolder, refuseMissingLog, refuseOtherLog } from '../files/log-kind.js'
import { SNAPSHOTS_FOLDER } from '../files/snapshot-names.js'
import { stateFoldersIn } from '../files/state-folders.js'
import { RestoreMarker } from '../files/unstarted-restore.js'
import { DirectoryFiles } from './directory-files.js'
import { WalLogStore, type WalLogStoreOptions } from './wal-log-store.js'

/** Options of `walStorage`. */
export type WalStorageOptions = Pick<WalLogStoreOptions, 'directory' | 'segmentBytes'>

/** The log's files within a storage directory. Locking fails if the directory already holds a LevelDB log. */
class StorageFiles extends DirectoryFiles {
  readonly stateFolders: StateFolders
  readonly #storage: string
  readonly #restoreMarker: RestoreMarker

  constructor(storage: string) {
    super(logFolder(storage, 'wal'))
    this.#storage = storage
    this.stateFolders = stateFoldersIn(storage, this.storePlace)
    this.#restoreMarker = new RestoreMarker({ directory: storage, kind: 'wal' }, this.storePlace)
    this.storePlace.unstartedRestores = this.#restoreMarker
  }

  override async lock(options?: NodeLogOpenOptions): Promise<void> {
    await refuseOtherLog(this.#storage, 'wal')
    await refuseMissingLog({ folder: logFolder(this.#storage, 'wal'), kind: 'wal', given: this.#storage }, options)
    await this.#restoreMarker.refuseNewLog(options?.nodeId)
    await super.lock(options)
  }
}

/**
 * Creates an append-only log store and a file snapshot store in one directory:
 * `new RaftNode({ ...walStorage({ directory: 'data' }), ... })`. Does no I/O until the node starts. The start fails
 * with RAFT_LOCKED if the directory is in use, and with RAFT_IDENTITY if it holds a log of `levelStorage`.
 */
export function walStorage(options: WalStorageOptions): RaftStorage {
  checkKeys(options, ['directory', 'segmentBytes'], 'option of walStorage')
  const { directory, segmentBytes } = options
  const location = directoryOption(directory)
  const files = new StorageFiles(location)
  return {
    logStore: new WalLogStore({ directory: logFolder(location, 'wal'), segmentBytes, files }),
    snapshotStore: new FileSnapshotStore({ directory: join(location, SNAPSHOTS_FOLDER) }, files.storePlace),
  }
}
