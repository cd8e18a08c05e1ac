// The stores that `npm run crash` tortures, by the names of the command line.
import type { RaftStorage } from '../../../../dist/interfaces/snapshot-store.js'
import { levelStorage } from '../../../../dist/stores/level/level-storage.js'
import { walStorage } from '../../../../dist/stores/wal/wal-storage.js'

/** Makes the storage of a node in a directory. */
export type StorageMaker = (directory: string) => RaftStorage

export const CRASH_STORES: { readonly [name: string]: StorageMaker } = Object.freeze({
  level: (directory: string) => levelStorage({ directory }),
  // Small segments, so that the log often begins a new one.
  wal: (directory: string) => walStorage({ directory, segmentBytes: 128 * 1024 }),
})
