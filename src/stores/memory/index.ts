// In-memory stores. Part of the root entry point, so this folder must not import Node built-ins.
export { MemoryLogStore } from './memory-log-store.js'
export { MemorySnapshotStore } from './memory-snapshot-store.js'
export { memoryStorage } from './memory-storage.js'
