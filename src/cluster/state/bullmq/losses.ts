// Collects the BullMQ data that one log entry refused or dropped, so that each loss is reported once per queue and
// kind. This isn't part of the replicated state.
import type { BudgetName, BudgetPressure } from '../budgets.js'
import type { BullLimit } from './commands.js'

// biome-ignore format: a list of names
type Loss =
  | 'writes' | 'completedJobs' | 'failedJobs' | 'oldLogRows' | 'newLogRows' | 'progress' | 'errors' | 'childResults' | 'metrics'
  | 'postponedRuns' | 'stoppedSchedulers'

/**
 * How each kind of lost data is reported. `detail` replaces the generic message about a full budget where that would
 * mislead.
 */
// biome-ignore format: a table
const LOSSES: Readonly<Record<Loss, { readonly action: BudgetPressure['action']; readonly detail?: string }>> = {
  writes: { action: 'refused' },
  completedJobs: { action: 'evicted' },
  failedJobs: { action: 'evicted', detail: 'Failed jobs were evicted, which ends once every member runs this release' },
  oldLogRows: { action: 'evicted', detail: "The oldest rows of a job's log were dropped: set keepLogs, or log less" },
  newLogRows: { action: 'refused', detail: "Rows of a running job's log were not stored, because the queues are full" },
  progress: { action: 'refused', detail: "A running job's progress was not stored, because the queues are full" },
  errors: { action: 'refused', detail: "A job's error was not stored in full, because the queues are full" },
  childResults: { action: 'refused', detail: "A child's result was not stored with its parent, because the queues are full" },
  metrics: { action: 'evicted', detail: 'The oldest data points of the metrics were dropped, because the queues are full' },
  postponedRuns: { action: 'refused', detail: "A scheduler's job was postponed, because its queue is full: clean or retry the failed jobs" },
  stoppedSchedulers: { action: 'refused', detail: "A scheduler has stopped, because its next job's id is in use: call upsertJobScheduler again" },
}

const BUDGETS: Partial<Record<BullLimit | 'doneJobBytes', BudgetName>> = {
  memory: 'memory',
  doneJobBytes: 'bullmqDoneJobs',
  ids: 'bullmqDoneJobs',
  queues: 'bullmqQueues',
  schedulers: 'bullmqSchedulers',
}

export type BullPressure = BudgetPressure & { readonly detail?: string }

export class Losses {
  readonly #all = new Map<string, BullPressure>()

  add(queue: string, kind: Loss, limit: BullLimit | 'doneJobBytes', count = 1): void {
    const budget = BUDGETS[limit] ?? 'bullmqJobs'
    const key = `${kind} ${budget} ${queue}`
    this.#all.set(key, { budget, owner: queue, count: count + (this.#all.get(key)?.count ?? 0), ...LOSSES[kind] })
  }

  /** Returns the losses recorded since the last call, and clears them. */
  take(): readonly BullPressure[] {
    if (this.#all.size === 0) return []
    const all = [...this.#all.values()]
    this.#all.clear()
    return all
  }
}
