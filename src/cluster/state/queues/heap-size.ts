// Estimates the memory that queues take. The estimates decide which jobs are refused, so they are replicated rules and
// depend only on the replicated data. The constants were measured on 64-bit V8 without pointer compression.
import type { KeptBytes } from '../stored-value.js'
import { bytesPerCharacter, type Job } from './job.js'
import { SHORT_ERROR_BYTES } from './limits.js'
import type { Schedule } from './queue-table.js'

/** Memory of an empty queue, with its indexes and a few workers. */
export const QUEUE_HEAP_BYTES = 3_000
/** Memory per job: its record, its boxed numbers, and its entries in the queue's map and in an index. */
const JOB_BYTES = 300
/**
 * Memory of the index of one job group or deduplication key. It is charged to every job that has one, because a delayed
 * or failed job may later be the only one and need a new index.
 */
const GROUP_BYTES = 270
const RUN_BYTES = 160
const ERROR_BYTES = 40
const SCHEDULE_BYTES = 700
/** Memory overhead of a string: its header and padding. */
const STRING_BYTES = 24
/**
 * Memory overhead of a Uint8Array and its buffer. The contents are counted separately, although they are outside the
 * heap.
 */
const ARRAY_BYTES = 200
/**
 * Memory that every unfinished job reserves for a truncated error, so that its failure can be recorded even in a full
 * queue.
 */
const RESERVED_ERROR_BYTES: number = ERROR_BYTES + STRING_BYTES + SHORT_ERROR_BYTES

export function heapOfJob({ id, data, group, key, state, run, result, error }: Job): number {
  const errorBytes = error === null ? 0 : ERROR_BYTES + heapOfText(error.message) + heapOfText(error.stack)
  const bytes = JOB_BYTES + heapOfText(id) + heapOfKept(data) + heapOfText(group) + heapOfText(key)
  if (state === 'done') return bytes + heapOfKept(result) + errorBytes
  const runBytes = run === null ? 0 : RUN_BYTES + heapOfKept(run.progress)
  return bytes + runBytes + heapOfIndex(group) + heapOfIndex(key) + Math.max(errorBytes, RESERVED_ERROR_BYTES)
}

/** Returns the estimated memory of a job that is about to be added. */
export function heapOfNewJob({ id, data, group, key }: Pick<Job, 'id' | 'data' | 'group' | 'key'>): number {
  const names = heapOfText(id) + heapOfText(group) + heapOfText(key)
  return JOB_BYTES + names + heapOfKept(data) + heapOfIndex(group) + heapOfIndex(key) + RESERVED_ERROR_BYTES
}

/** Returns the memory of a done job of which only the id remains. */
export function heapOfId(id: string): number {
  return JOB_BYTES + heapOfText(id)
}

export function heapOfSchedule({ name, template }: Pick<Schedule, 'name' | 'template'>): number {
  // Count the schedule's name twice, because it is also part of the id of the schedule's latest job.
  return SCHEDULE_BYTES + 2 * heapOfText(name) + template.data.length + heapOfText(template.group ?? '')
}

function heapOfIndex(name: string): number {
  return name === '' ? 0 : GROUP_BYTES
}

function heapOfText(text: string): number {
  return text === '' ? 0 : STRING_BYTES + text.length * bytesPerCharacter(text)
}

function heapOfKept({ length }: KeptBytes): number {
  // `keptBytes` stores a value of up to 256 bytes as a string, and a larger one as a Uint8Array.
  return length === 0 ? 0 : length + (length > 256 ? ARRAY_BYTES : STRING_BYTES)
}
