// The stores that `npm run crash` tests, by command-line name.
import type { RaftStorage } from '../../../../dist/interfaces/snapshot-store.js'
import { levelStorage } from '../../../../dist/stores/level/level-storage.js'
import { walStorage } from '../../../../dist/stores/wal/wal-storage.js'
import { countBatchRecordsIn, withFormat } from '../base/level-formats.js'

/** Creates a node's storage in a directory. */
export type StorageMaker = (directory: string) => RaftStorage

export const CRASH_STORES: { readonly [name: string]: StorageMaker } = Object.freeze({
  level: (directory: string) => levelStorageWith(directory, { allowsBatchRecords: true }),
  'level-unbatched': (directory: string) => levelStorageWith(directory, { allowsBatchRecords: false }),
  // Use small segments, so that the log rolls over often.
  wal: (directory: string) => walStorage({ directory, segmentBytes: 128 * 1024 }),
})

function levelStorageWith(directory: string, format: { readonly allowsBatchRecords: boolean }): RaftStorage {
  const storage = levelStorage({ directory })
  return { ...storage, logStore: withFormat(storage.logStore, format) }
}

/** Counts LevelDB's batch records in a closed log, so that a run can show which format it has tested. */
export async function batchRecordsOf(store: string, directory: string): Promise<number> {
  return store === 'wal' ? 0 : await countBatchRecordsIn(directory)
}
