// Creates both in-memory stores, to be spread into the options of a node.
import type { RaftStorage } from '../../interfaces/snapshot-store.js'
import { isOptions, refuse } from '../../base/option-checks.js'
import { MemoryLogStore } from './memory-log-store.js'
import { MemorySnapshotStore } from './memory-snapshot-store.js'

/**
 * Creates in-memory storage that lasts as long as the process: `new RaftNode({ ...memoryStorage(), ... })`. For tests,
 * examples and browsers.
 * @throws RaftError RAFT_INVALID_OPTION when it is given options: a caller that names a directory expects its data to
 * persist
 */
export function memoryStorage(): RaftStorage
export function memoryStorage(options?: unknown): RaftStorage {
  if (isOptions(options)) {
    refuse('memoryStorage takes no options and loses everything with the process: use walStorage of helios-raft/wal')
  }
  return { logStore: new MemoryLogStore(), snapshotStore: new MemorySnapshotStore() }
}
