// Decides whether a command fits the limits of the queues: fixed limits in state versions 2 and 3, and budgets from
// version 4. These checks have no side effects, so `cluster.write` can run them before it applies anything.
import { BUDGETS_VERSION } from '../versions.js'
import type { PartContext } from '../part.js'
import type { AddCommand, QueueCommand, QueueLimit, ScheduleCommand } from './commands.js'
import { deduplicationKeyOf } from './deduplication-keys.js'
import { heapOfJob, heapOfNewJob, heapOfSchedule, QUEUE_HEAP_BYTES } from './heap-size.js'
import { type Job, occupiesId, sizeOf } from './job.js'
import type { Jobs } from './jobs.js'
import { keepsIds, QUEUE_LIMITS } from './limits.js'
import { addTo, type QueueBudget } from './queue-budget.js'
import { type Amount, noAmount, type QueueTable } from './queue-table.js'
import type { Schedules } from './schedules.js'

/** Stands in for a generated id when a job's size is estimated. */
const LONGEST_ID = '0'.repeat(11)

interface Contents {
  readonly tables: ReadonlyMap<string, QueueTable>
  readonly jobs: Jobs
  readonly schedules: Schedules
  readonly budget: QueueBudget
}

export class Admission {
  readonly #contents: Contents

  constructor(contents: Contents) {
    this.#contents = contents
  }

  /** Returns the limit that the command would exceed, or null if it fits. */
  limitOf(command: QueueCommand, context: PartContext): QueueLimit | null {
    if (command.type === 'add') return this.#limitOfJob(command, context)
    const { tables } = this.#contents
    const table = tables.get(command.queue)
    const makesOne =
      command.type === 'schedule' ||
      (command.type === 'room' && command.room > 0) ||
      (command.type === 'pause' && command.isPaused)
    if (table === undefined && makesOne && tables.size >= QUEUE_LIMITS.queues) return 'queues'
    if (command.type === 'schedule') return this.#limitOfSchedule(command, context)
    // From state version 4 a failed job already counts toward the limits, so it can always be retried.
    if (command.type !== 'retry' || context.version >= BUDGETS_VERSION) return null
    const job = table?.jobs.get(command.id)
    return job?.state === 'failed' ? this.#fixedLimitOf({ jobs: 1, bytes: sizeOf(job) }) : null
  }

  /**
   * Returns the limit that these jobs would exceed together, or null if they all fit.
   * @param otherHeapBytes - the memory that the same entry needs for other data
   */
  limitOfJobs(commands: readonly AddCommand[], context: PartContext, otherHeapBytes = 0): QueueLimit | null {
    const { tables, budget } = this.#contents
    const all = { ...noAmount(), heapBytes: otherHeapBytes }
    const byQueue = new Map<string, Amount>()
    let newQueues = 0
    for (const command of commands) {
      const growth = this.#growthOf(command, context)
      let own = byQueue.get(command.queue)
      if (own === undefined) {
        byQueue.set(command.queue, (own = noAmount()))
        if (!tables.has(command.queue)) newQueues += 1
      }
      addTo(own, growth)
      addTo(all, growth)
    }
    if (newQueues > 0 && tables.size + newQueues > QUEUE_LIMITS.queues) return 'queues'
    if (context.version < BUDGETS_VERSION) return this.#fixedLimitOf(all)
    all.heapBytes += newQueues * QUEUE_HEAP_BYTES
    for (const [queue, own] of byQueue) {
      const limit = budget.limitOf(queue, { own, all }, context)
      if (limit !== null) return limit
    }
    return commands.every((command) => this.#hasSpaceForId(command, context)) ? null : 'ids'
  }

  /**
   * Returns whether the limits leave space to store a job's error. `before` and `after` are the job without and with
   * that error.
   */
  fitsError({ before, after }: { readonly before: Job; readonly after: Job }, context: PartContext): boolean {
    const bytes = sizeOf(after) - sizeOf(before)
    if (context.version < BUDGETS_VERSION) return this.#fixedLimitOf({ jobs: 0, bytes }) === null
    const own = { jobs: 0, bytes, heapBytes: heapOfJob(after) - heapOfJob({ ...before, run: null }) }
    return this.#contents.budget.limitOf(before.queue, { own, all: own }, context) === null
  }

  /** Fast path of `limitOfJobs` for a single job, which avoids building per-queue totals if the job's queue exists. */
  #limitOfJob(command: AddCommand, context: PartContext): QueueLimit | null {
    const { tables, budget } = this.#contents
    if (context.version < BUDGETS_VERSION || !tables.has(command.queue)) return this.limitOfJobs([command], context)
    const growth = this.#growthOf(command, context)
    const limit = budget.limitOf(command.queue, { own: growth, all: growth }, context)
    return limit ?? (this.#hasSpaceForId(command, context) ? null : 'ids')
  }

  /** A duplicate needs no space, and neither does a generated id, which is evicted with its job. */
  #hasSpaceForId({ queue, id, isScheduled }: AddCommand, context: PartContext): boolean {
    if (id === undefined || isScheduled || !keepsIds(context.version)) return true
    const { tables, budget } = this.#contents
    return budget.hasSpaceForId(queue, context) || occupiesId(tables.get(queue)?.jobs.get(id))
  }

  #growthOf(command: AddCommand, context: PartContext): Amount {
    const { queue, id = LONGEST_ID, data, group = '' } = command
    const key = deduplicationKeyOf(command, context)
    const before = this.#contents.tables.get(queue)?.jobWith(command.id, key, context.version)
    if (occupiesId(before)) return noAmount()
    const bytes = id.length + data.length + group.length + key.length
    const heapBytes = heapOfNewJob({ id, data, group, key })
    if (before === undefined || context.version < BUDGETS_VERSION) return { jobs: 1, bytes, heapBytes }
    // The new job replaces a failed or cancelled job with the same id. Credit the freed space only up to the new job's
    // size, because one write may name the same id twice.
    const freedHeap = heapOfJob({ ...before, run: null })
    return { jobs: 0, bytes: Math.max(0, bytes - sizeOf(before)), heapBytes: Math.max(0, heapBytes - freedHeap) }
  }

  #limitOfSchedule(command: ScheduleCommand, context: PartContext): QueueLimit | null {
    const { tables, schedules, budget } = this.#contents
    const table = tables.get(command.queue)
    const before = table?.schedules.get(command.name)
    if (before === undefined && schedules.total.count >= QUEUE_LIMITS.schedules) return 'schedules'
    const bytes = command.data.length - (before?.template.data.length ?? 0)
    if (context.version < BUDGETS_VERSION) return this.#fixedLimitOf({ jobs: 0, bytes })
    const more = heapOfSchedule({ name: command.name, template: command }) - (before ? heapOfSchedule(before) : 0)
    const own = { jobs: 0, bytes, heapBytes: more + (table === undefined ? QUEUE_HEAP_BYTES : 0) }
    return budget.limitOf(command.queue, { own, all: own }, context)
  }

  #fixedLimitOf({ jobs, bytes }: Pick<Amount, 'jobs' | 'bytes'>): QueueLimit | null {
    const { open } = this.#contents.jobs
    const { total } = this.#contents.schedules
    if (jobs > 0 && open.jobs + jobs > QUEUE_LIMITS.openJobs) return 'openJobs'
    return bytes > 0 && open.bytes + total.bytes + bytes > QUEUE_LIMITS.openBytes ? 'openBytes' : null
  }
}
