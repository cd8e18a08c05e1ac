// Estimates of the V8 heap that BullMQ's records take, in bytes. They depend only on replicated data, because they decide
// which jobs are refused or evicted, so changing one requires a new state version. test/unit/bullmq/heap.long.test.ts
// compares them with measurements.
import type { BullJob } from './job.js'

export const HEAP = {
  /** Heap per job: its record, boxed numbers, string headers and index entries. */
  job: 640,
  parentLink: 120,
  /** Heap for the four maps in which a parent job lists its children. */
  family: 900,
  logRow: 48,
  queue: 3_000,
  setting: 160,
  client: 900,
  scheduler: 500,
  key: 260,
  event: 230,
} as const

/**
 * The number of characters of a job's failure reason that are kept even if the queues are full. Every job reserves this
 * space, so that a backlog's memory doesn't grow when its jobs fail.
 */
export const SHORT_REASON_LENGTH = 100

const BEYOND_LATIN_1 = /[\u0100-\uffff]/

/**
 * Returns a string's heap size. V8 uses two bytes per character if any character is outside Latin-1, and otherwise one.
 */
export function heapOfText(text: string): number {
  return text.length > 0 && BEYOND_LATIN_1.test(text) ? 2 * text.length : text.length
}

export function heapOfJob(job: BullJob): number {
  const { id, name, data, opts, parent, key, scheduler, progress, result, stacktrace, familySize } = job
  // Names and logs count as two bytes per character, which saves scanning them at every change of the job.
  const names = id.length + name.length + (key?.length ?? 0) + (scheduler?.[0].length ?? 0) + job.processedBy.length
  const notes = 2 * (job.doom.length + job.logSize) + HEAP.logRow * job.logs.length
  const texts = heapOfText(data) + heapOfText(opts) + heapOfText(progress) + heapOfText(result) + heapOfText(stacktrace)
  const link = parent === null ? 0 : HEAP.parentLink + 2 * (parent.queue.length + parent.id.length)
  const family = familySize === 0 ? 0 : HEAP.family + 2 * familySize
  const reason = Math.max(SHORT_REASON_LENGTH, heapOfText(job.failedReason))
  return HEAP.job + 2 * names + notes + texts + link + family + reason
}

export function heapOfSettings(settings: ReadonlyMap<string, string>): number {
  let heap = 0
  for (const [name, value] of settings) heap += HEAP.setting + 2 * (name.length + value.length)
  return heap
}
