// All of a node's storage in one directory: the log in LevelDB, and snapshots as files next to it. The log's lock
// guards both. This file only defines the directory layout.
import { join } from 'node:path'
import type { RaftStorage } from '../../interfaces/snapshot-store.js'
import { checkKeys } from '../../base/option-checks.js'
import { directoryOption } from '../files/directory.js'
import { FileSnapshotStore } from '../files/index.js'
import { SNAPSHOTS_FOLDER } from '../files/snapshot-names.js'
import { LevelDirectory } from './level-directory.js'
import { LevelLogStore } from './level-log-store.js'

/** Options of `levelStorage`. */
export interface LevelStorageOptions {
  /** Created with mode 0700 when the node starts if it doesn't exist. Each node needs its own directory. */
  readonly directory: string
}

/**
 * Creates a LevelDB log store and a file snapshot store in one directory:
 * `new RaftNode({ ...levelStorage({ directory: 'data' }), ... })`. Does no I/O until the node starts. The start fails
 * with RAFT_LOCKED if the directory is in use, and with RAFT_IDENTITY if it holds a log of `walStorage`.
 */
export function levelStorage(options: LevelStorageOptions): RaftStorage {
  checkKeys(options, ['directory'], 'option of levelStorage')
  const location = directoryOption(options.directory)
  const database = new LevelDirectory(location)
  return {
    logStore: new LevelLogStore({ database: database }),
    snapshotStore: new FileSnapshotStore({ directory: join(location, SNAPSHOTS_FOLDER) }, database.storePlace),
  }
}
