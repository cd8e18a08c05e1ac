// Deduplication keys: while a job holds a key, other jobs with that key aren't added. A key is removed when its job
// finishes, or when its TTL expires on the replicated clock.
import type { Deduplication, JobName } from './commands.js'
import { type BullJob, hasEnded } from './job.js'
import { enqueue, toDelayed } from './moves.js'
import type { Store } from './store.js'
import type { BullTable, Key } from './table.js'

/** Returns the key, or undefined if it doesn't exist or has expired but not yet been removed. */
export function keyIn(table: BullTable, name: string, logTime: number): Key | undefined {
  const key = table.keys.get(name)
  return key !== undefined && (key.until === 0 || key.until > logTime) ? key : undefined
}

/**
 * Returns the id of the existing job that makes this one a duplicate, or null if the new job should be added and now
 * holds the key.
 */
export function deduplicate(store: Store, job: BullJob, rule: Deduplication): string | null {
  const table = store.touch(job.queue)
  const key = keyIn(table, rule.id, store.logTime)
  const until = rule.ttlMs > 0 && !rule.keepsLast ? store.logTime + rule.ttlMs : 0
  const set = (values: Pick<Key, 'jobId' | 'until' | 'next'>): null => {
    store.setKey(table, rule.id, { queue: table.name, key: rule.id, number: store.number(), ...values })
    return null
  }
  const emitDeduplicated = (kept: JobName, other: JobName): void =>
    store.emitOf(kept, 'deduplicated', 'deduplicationId', rule.id, 'deduplicatedJobId', other.id)
  if (key === undefined) return set({ jobId: job.id, until, next: null })
  const { jobId } = key
  const holder = table.jobs.get(jobId)
  if (rule.replaces && holder?.stage === 'delayed') {
    // If the replaced job has a parent job, the parent keeps waiting, as it does on Redis, because it must not start
    // without that child's work.
    store.remove(holder)
    store.emitOf(holder, 'removed', 'prev', 'delayed')
    emitDeduplicated(job, holder)
    return set({ jobId: job.id, until: until > 0 && !rule.extends ? key.until : until, next: null })
  }
  if (rule.keepsLast && holder?.stage === 'active') set({ jobId, until: 0, next: job })
  else if (rule.replaces) return jobId
  else if (rule.extends && (until > 0 || endsWithJob(store, rule, holder))) set({ jobId, until, next: key.next })
  emitDeduplicated({ queue: job.queue, id: jobId }, job)
  if (rule.reschedules && holder?.stage === 'delayed') toDelayed(store, { ...holder, delay: job.delay }, job.timestamp)
  return jobId
}

/**
 * Handles the key of a finished job: passes it to the duplicate that was held back, if any, or removes it unless it has
 * a TTL.
 */
export function passKeyOn(store: Store, job: BullJob): void {
  const table = store.touch(job.queue)
  const key = keyOfJob(table, job)
  if (key === undefined) return
  const { next } = key
  if (next !== null && !table.jobs.has(next.id)) {
    store.setKey(table, key.key, { ...key, jobId: next.id, until: 0, next: null })
    // Increment the queue's id counter to match Redis, which does so even though this job already has an id.
    if (store.hasFixes) store.advanceId(table)
    enqueue(store, { ...next, timestamp: store.now })
  } else if (key.until === 0) store.setKey(table, key.key, null)
}

/** Removes the key of a job that is being removed. */
export function freeKey(store: Store, job: BullJob): void {
  const table = store.touch(job.queue)
  const key = keyOfJob(table, job)
  if (key !== undefined) store.setKey(table, key.key, null)
}

/**
 * Returns whether a deduplication key lasts until its job finishes, after a duplicate with `keepLastIfActive` has
 * extended the key. From state version 4 it does, as on Redis.
 */
function endsWithJob(store: Store, rule: Deduplication, holder: BullJob | undefined): boolean {
  return store.hasFixes && rule.ttlMs > 0 && holder !== undefined && holder.key === rule.id && !hasEnded(holder)
}

function keyOfJob({ keys }: BullTable, job: BullJob): Key | undefined {
  const key = job.key === null ? undefined : keys.get(job.key)
  return key?.jobId === job.id ? key : undefined
}
