// Deduplication keys: while a job has one, others with that key aren't added. A key ends with its job, or by log time.
import type { Deduplication, JobName } from './commands.js'
import type { BullJob } from './job.js'
import { enqueue, toDelayed } from './moves.js'
import type { Store } from './store.js'
import type { BullTable, Key } from './table.js'

/** Also undefined when it has expired but hasn't been removed yet. */
export function keyIn(table: BullTable, name: string, logTime: number): Key | undefined {
  const key = table.keys.get(name)
  return key !== undefined && (key.until === 0 || key.until > logTime) ? key : undefined
}

/** The id of the job that takes the place of this new one; null if it is to be added, and has the key now. */
export function deduplicate(store: Store, job: BullJob, rule: Deduplication): string | null {
  const table = store.touch(job.queue)
  const key = keyIn(table, rule.id, store.logTime)
  const until = rule.ttlMs > 0 && !rule.keepsLast ? store.logTime + rule.ttlMs : 0
  const set = (values: Pick<Key, 'jobId' | 'until' | 'next'>): null => {
    store.setKey(table, rule.id, { queue: table.name, key: rule.id, number: store.number(), ...values })
    return null
  }
  const tell = (kept: JobName, other: JobName): void =>
    store.emitOf(kept, 'deduplicated', 'deduplicationId', rule.id, 'deduplicatedJobId', other.id)
  if (key === undefined) return set({ jobId: job.id, until, next: null })
  const { jobId } = key
  const holder = table.jobs.get(jobId)
  if (rule.replaces && holder?.stage === 'delayed') {
    // As on Redis, a parent that it gained in the meantime keeps waiting: it must not begin without that work.
    store.remove(holder)
    store.emitOf(holder, 'removed', 'prev', 'delayed')
    tell(job, holder)
    return set({ jobId: job.id, until: until > 0 && !rule.extends ? key.until : until, next: null })
  }
  if (rule.keepsLast && holder?.stage === 'active') set({ jobId, until: 0, next: job })
  else if (rule.replaces) return jobId
  else if (rule.extends && until > 0) set({ jobId, until, next: key.next })
  tell({ queue: job.queue, id: jobId }, job)
  if (rule.reschedules && holder?.stage === 'delayed') toDelayed(store, { ...holder, delay: job.delay }, job.timestamp)
  return jobId
}

/** The job has finished: its key ends unless it has a time, or goes to the job that was kept for now. */
export function passKeyOn(store: Store, job: BullJob): void {
  const table = store.touch(job.queue)
  const key = keyOfJob(table, job)
  if (key === undefined) return
  const { next } = key
  if (next !== null && !table.jobs.has(next.id)) {
    store.setKey(table, key.key, { ...key, jobId: next.id, until: 0, next: null })
    enqueue(store, { ...next, timestamp: store.now })
  } else if (key.until === 0) store.setKey(table, key.key, null)
}

/** The job is removed. */
export function freeKey(store: Store, job: BullJob): void {
  const table = store.touch(job.queue)
  const key = keyOfJob(table, job)
  if (key !== undefined) store.setKey(table, key.key, null)
}

function keyOfJob({ keys }: BullTable, job: BullJob): Key | undefined {
  const key = job.key === null ? undefined : keys.get(job.key)
  return key?.jobId === job.id ? key : undefined
}
