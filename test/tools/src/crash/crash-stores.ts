// The stores that `npm run crash` tests, by command-line name.
import type { RaftStorage } from '../../../../dist/interfaces/snapshot-store.js'
import { levelStorage } from '../../../../dist/stores/level/level-storage.js'
import { walStorage } from '../../../../dist/stores/wal/wal-storage.js'

/** Creates a node's storage in a directory. */
export type StorageMaker = (directory: string) => RaftStorage

export const CRASH_STORES: { readonly [name: string]: StorageMaker } = Object.freeze({
  level: (directory: string) => levelStorage({ directory }),
  // Use small segments, so that the log rolls over often.
  wal: (directory: string) => walStorage({ directory, segmentBytes: 128 * 1024 }),
})
