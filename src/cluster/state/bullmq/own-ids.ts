// The ids that callers chose with `jobId`. From state version 7 such an id stays in use until its job is removed: eviction
// takes everything else from a completed job.
import { RESULT_NOT_STORED } from './commands.js'
import { heapOfJob } from './heap.js'
import { type BullJob, changed, newJob, sizeOf } from './job.js'

/** The options of an evicted job. The leading space distinguishes them from any that a caller sends. */
const OPTIONS_EVICTED = ' {}'
const JOB_ID_OPTION = /"jobId":(?!""|null)/
const EVICTED: BullJob = changed(newJob({ queue: '', name: '', data: '', opts: OPTIONS_EVICTED, timestamp: 0 }, ''), {
  stage: 'completed',
  result: RESULT_NOT_STORED,
})
const EVICTED_SIZE = sizeOf(EVICTED)

/**
 * Returns whether the caller chose the job's id. Only the options show that, because BullMQ sends the random ids of a
 * flow's jobs like chosen ones.
 */
export function hasOwnId({ opts, scheduler }: Pick<BullJob, 'opts' | 'scheduler'>): boolean {
  return opts === OPTIONS_EVICTED || (scheduler === null && JOB_ID_OPTION.test(opts))
}

export function isEvicted({ opts }: BullJob): boolean {
  return opts === OPTIONS_EVICTED
}

/** Returns what remains of a completed job after its eviction: its id, dates and counters. */
export function withIdOnly(job: BullJob): BullJob {
  const { queue, id, timestamp, rank, place, revision, attemptsMade, attemptsStarted, processedOn } = job
  return changed(EVICTED, { queue, id, timestamp, rank, place, revision, attemptsMade, attemptsStarted, processedOn })
}

/** Returns the size of `withIdOnly(job)`. */
export function sizeOfId({ id }: BullJob): number {
  return EVICTED_SIZE + id.length
}

export function heapOfId(job: BullJob): number {
  return heapOfJob(withIdOnly(job))
}
