// helios-raft/files: snapshots as files, and which kind of log is stored with them.
export { FileSnapshotStore } from './file-snapshot-store.js'
export type { FileSnapshotStoreOptions } from './file-snapshot-store.js'
export type { DirectoryGuard } from './directory.js'
export { type LogKind, logKindIn } from './log-kind.js'
