// `helios-raft/cluster`: locks, roles, jobs and maps for the processes of an application.
export { type KeyvStore, keyvStore } from './keyv.js'
export {
  type CronTask,
  type LostRun,
  type RunCoordinator,
  runCoordinator,
  type RunCoordinatorOptions,
} from './node-cron.js'
export { openCluster } from './open.js'
export type { ClusterOptions } from './options.js'
export type {
  Change,
  CloseOptions,
  Cluster,
  ClusterPart,
  Health,
  Held,
  HeldLock,
  JobRun,
  Lock,
  LockOptions,
  ReplicatedMap,
  SetOptions,
  Standing,
  WatchOptions,
} from './types.js'
