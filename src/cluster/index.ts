// `helios-raft/cluster`: locks, roles, jobs, maps and queues for the processes of an application.
export { socketIoAdapter } from './channels/socket-io.js'
export type { Channel, Delivery, ListenOptions, SendOptions, SocketIoAdapterOptions } from './channels/types.js'
export { type KeyvStore, keyvStore, type KeyvStoreOptions } from './keyv.js'
export {
  type CronTask,
  type LostRun,
  type RunCoordinator,
  runCoordinator,
  type RunCoordinatorOptions,
} from './node-cron.js'
export { openCluster } from './open.js'
export type { ClusterOptions } from './options.js'
export { JobError, type JobErrorOptions } from './queues/job-error.js'
export type {
  AddedJob,
  AddOptions,
  JobInfo,
  JobOptions,
  JobState,
  Queue,
  QueueSummary,
  RunJob,
  RunningJob,
  ScheduleRule,
  Working,
  WorkOptions,
} from './queues/types.js'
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
  Writes,
} from './types.js'
export type { Frozen, FrozenArray, IfPlain, Plain } from './value-types.js'
export type { OutageOptions } from './web/outage.js'
export {
  type RateLimitStore,
  rateLimitStore,
  type RouteLimitCallback,
  type RouteLimitStore,
} from './web/rate-limit-store.js'
export { sessionStore } from './web/session-store.js'
export type { SessionStore, SessionStoreOptions } from './web/session-types.js'
