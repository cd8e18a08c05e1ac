// helios-raft/files: the file snapshot store, and detection of the kind of log in a storage directory.
export { FileSnapshotStore } from './file-snapshot-store.js'
export type { FileSnapshotStoreOptions } from './file-snapshot-store.js'
export type { DirectoryGuard } from './directory.js'
export { type LogKind, logKindIn } from './log-kind.js'
