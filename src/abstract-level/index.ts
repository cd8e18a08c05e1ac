// helios-raft/abstract-level: a replicated, sorted key-value database with the API of Level.
export { ReplicatedLevel } from './client/replicated-level.js'
export { LevelError, type LevelErrorCode } from './errors.js'
export { LevelState } from './state/level-state.js'
export type {
  ChangesOptions,
  DatabaseEncodings,
  EntriesOptions,
  ExpiryOptions,
  KeyRangeOptions,
  KeyspaceOptions,
  LevelChange,
  LevelSource,
  LevelStateOptions,
  LevelStateStats,
  LevelTransaction,
  ReplicatedLevelOptions,
  ReplicatedSnapshot,
  ReplicatedSublevel,
  SublevelMethods,
  SnapshotOptions,
  TransactionDatabase,
  TransactionOperation,
  WriteCondition,
} from './types.js'
