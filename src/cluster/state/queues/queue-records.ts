// The snapshot format of the queues. Each queue starts with its queue-wide settings and its workers, followed by its
// schedules and jobs.
import { keptBytes, savedBytes } from '../stored-value.js'
import type { Incarnation } from '../part.js'
import { type EvictionKind, inferredEviction, type Job, type JobStage, type Run } from './job.js'
import type { QueueTable, Schedule } from './queue-table.js'

interface TableRecord {
  readonly table: string
  readonly isPaused: boolean
  readonly atOnceInAll: number
  readonly atOncePerGroup: number
  readonly isOrdered?: true
}

interface WorkerRecord {
  readonly process: Incarnation
  readonly worker: number
  readonly room: number
  readonly turn: number
}

/** A job is saved as a tuple, to save space with up to a million jobs. */
type JobRecord = readonly [
  id: string,
  number: number,
  data: Uint8Array,
  attempts: number,
  retryMs: number,
  timeoutMs: number,
  priority: number,
  group: string,
  addedAt: number,
  state: JobStage,
  place: number,
  at: number,
  failures: number,
  stalls: number,
  run: (Omit<Run, 'progress'> & { readonly progress: Uint8Array }) | null,
  result: Uint8Array,
  error: Job['error'],
  key?: string,
  /** Omitted if it can be inferred, which is always the case before state version 7. */
  eviction?: EvictionKind,
]

export type QueueRecord = { readonly lastNumber: number } | TableRecord | WorkerRecord | Schedule | JobRecord

/** Returns the records as of the call. Jobs are captured by reference, not copied. */
export function recordsOf(lastNumber: number, tables: Iterable<QueueTable>): Iterable<QueueRecord> {
  const captured = [...tables].map(({ name, isPaused, atOnceInAll, readyQueue, workers, schedules, jobs }) => {
    const { atOncePerGroup, isOrdered } = readyQueue
    const first: QueueRecord[] = [
      { table: name, isPaused, atOnceInAll, atOncePerGroup, ...(isOrdered && { isOrdered }) },
      ...[...workers].map(({ process, worker, room, turn }) => ({ process, worker, room, turn })),
      ...schedules.values(),
    ]
    return { first, jobs: [...jobs.values()] }
  })
  return (function* () {
    yield { lastNumber }
    for (const { first, jobs } of captured) {
      yield* first
      for (const job of jobs) yield recordOf(job)
    }
  })()
}

function recordOf(job: Job): JobRecord {
  const { id, number, attempts, retryMs, timeoutMs, priority, group, addedAt, state, place, at, failures, stalls } = job
  const run = job.run && { ...job.run, progress: savedBytes(job.run.progress) }
  // biome-ignore format: one line for what was given, one for what became of it
  const record = [
    id, number, savedBytes(job.data), attempts, retryMs, timeoutMs, priority, group, addedAt,
    state, place, at, failures, stalls, run, savedBytes(job.result), job.error,
  ] as const
  if (job.eviction !== 'whole' && job.eviction !== inferredEviction(id, number)) {
    return [...record, job.key, job.eviction]
  }
  return job.key === '' ? record : [...record, job.key]
}

export function jobOf(queue: string, record: JobRecord): Job {
  // biome-ignore format: as above
  const [
    id, number, data, attempts, retryMs, timeoutMs, priority, group, addedAt,
    state, place, at, failures, stalls, run, result, error, key = '', eviction = inferredEviction(id, number),
  ] = record
  // biome-ignore format: as above
  return {
    queue, id, number, data: keptBytes(data), attempts, retryMs, timeoutMs, priority, group, key, eviction, addedAt,
    state, place, at, failures, stalls, run: run && { ...run, progress: keptBytes(run.progress) }, result: keptBytes(result), error,
  }
}
