// Lets the status page read the cluster's roles, locks and queues without importing the cluster layer.
import { processWide } from '../../base/process-wide.js'
import type { BudgetReading } from './budget-usage.js'

/** The first items of a list that may be long. */
export interface Excerpt<Item> {
  readonly items: readonly Item[]
  readonly total: number
}

export interface HolderStatus {
  /** The name of the role or lock. */
  readonly name: string
  /** The id of the process that holds the role or lock. */
  readonly holder: string
  readonly heldMs: number
  /** The number of requests that are waiting for the role or lock. */
  readonly waiting: number
}

export interface QueueStatus {
  readonly name: string
  readonly counts: Readonly<Record<'waiting' | 'delayed' | 'running' | 'done' | 'failed', number>>
  readonly workers: number
  readonly isPaused: boolean
  /** How long the oldest waiting job has waited; null if none waits. */
  readonly oldestWaitingMs: number | null
}

export interface JobFailure {
  readonly queue: string
  readonly id: string
  readonly isBullmq: boolean
  readonly agoMs: number
  readonly message: string
}

/**
 * The cluster's roles, locks, queues and budgets. Other copies of the library read these fields, so they must not
 * change.
 */
export interface ApplicationStatus {
  /** The held roles and locks: contended ones first, then the longest held. */
  readonly roles: Excerpt<HolderStatus>
  readonly locks: Excerpt<HolderStatus>
  /** How long the oldest waiting job of each `cluster.queue` has waited. */
  readonly oldestWaitingMs: ReadonlyMap<string, number>
  /** The BullMQ queues, those with the most waiting and failed jobs first. */
  readonly bullmqQueues: Excerpt<QueueStatus>
  /** The most recently failed jobs, newest first. */
  readonly failures: readonly JobFailure[]
  readonly budgets: Readonly<Record<string, BudgetReading>>
}

export const applicationOfNode: WeakMap<object, () => ApplicationStatus> = processWide(
  'application status',
  () => new WeakMap(),
)
