// The snapshot format of the BullMQ queues. Each queue starts with its queue-wide settings, and its clients precede its
// jobs.
import { type ClientRecord, recordOf } from './clients.js'
import type { Fields } from './commands.js'
import { ensureFamily } from './flows.js'
import { type BullJob, keyOf, newJob } from './job.js'
import type { Store } from './store.js'
import { type BullTable, type Child, type Head, type Key, type Kind, KINDS, type Scheduler } from './table.js'

/**
 * A job is saved as an array of these fields' values, to save space with up to a million jobs. `droppedRows` follows,
 * unless it is 0.
 */
// biome-ignore format: grouped as in job.ts
const JOB_FIELDS = [
  'id', 'name', 'data', 'opts', 'timestamp', 'delay', 'priority', 'isLifo', 'parent', 'key', 'scheduler',
  'stage', 'rank', 'place', 'revision', 'run', 'attemptsMade', 'attemptsStarted', 'stalls', 'isOrphan',
  'processedOn', 'processedBy', 'progress', 'result', 'failedReason', 'stacktrace', 'doom', 'logs', 'logSize', 'familySize',
] as const satisfies readonly (keyof BullJob)[]

/** A held-back job has no log, so it is saved without `droppedRows`, as before that field existed. */
interface SavedKey extends Omit<Key, 'next'> {
  readonly next: Omit<BullJob, 'droppedRows'> | null
}

export type BullRecord =
  | { readonly lastNumber: number; readonly eventHeap?: number; readonly lastEvictedId?: number }
  | { readonly table: string; readonly head: Omit<Head, 'meta'> & { readonly meta: Fields } }
  | { readonly client: ClientRecord }
  | { readonly scheduler: Scheduler }
  | { readonly key: SavedKey }
  | { readonly parent: string; readonly kind: Kind; readonly child: Child }
  | readonly unknown[]

/** Returns the records as of the call. Jobs and children are captured by reference, not copied. */
export function recordsOf({ lastNumber, eventHeap, lastEvictedId, tables }: Store): Iterable<BullRecord> {
  const captured = [...tables.values()].map(({ name, head, clients, schedulers, keys, jobs, families }) => ({
    first: [
      { table: name, head: { ...head, meta: [...head.meta] } },
      ...[...clients].map((client) => ({ client: recordOf(client) })),
      ...[...schedulers.values()].map((scheduler) => ({ scheduler })),
    ],
    keys: [...keys.values()],
    jobs: [...jobs.values()],
    lists: [...families].flatMap(([parent, family]) =>
      KINDS.flatMap((kind) => (family[kind].size === 0 ? [] : { parent, kind, children: [...family[kind].values()] })),
    ),
  }))
  return (function* () {
    yield { lastNumber, ...(eventHeap !== 0 && { eventHeap }), ...(lastEvictedId > 0 && { lastEvictedId }) }
    for (const { first, keys, jobs, lists } of captured) {
      yield* first
      for (const key of keys) yield { key: savedKeyOf(key) }
      for (const job of jobs) yield valuesOf(job)
      for (const { parent, kind, children } of lists) for (const child of children) yield { parent, kind, child }
    }
  })()
}

/**
 * Loads one snapshot record.
 * @param table - the table that the previous record was loaded into
 * @returns the table for the next record
 */
export function loadRecord(store: Store, table: BullTable, record: BullRecord): BullTable {
  if ('table' in record) {
    const next = store.touch(record.table)
    store.clearTouched()
    store.setHead(next, { ...record.head, meta: new Map(record.head.meta) })
    return next
  }
  if ('length' in record) store.load(table, jobOf(table.name, record))
  else if ('lastNumber' in record) {
    store.lastNumber = record.lastNumber
    store.eventHeap = record.eventHeap ?? 0
    store.lastEvictedId = record.lastEvictedId ?? 0
  } else if ('client' in record) store.clients.add(table, record.client)
  else if ('scheduler' in record) store.setScheduler(table, record.scheduler.id, record.scheduler)
  else if ('key' in record) store.setKey(table, record.key.key, restoredKeyOf(record.key))
  else ensureFamily(table, record.parent)[record.kind].set(keyOf(record.child), record.child)
  return table
}

function savedKeyOf(key: Key): SavedKey {
  if (key.next === null) return key
  const { droppedRows, ...next } = key.next
  return { ...key, next }
}

function restoredKeyOf(key: SavedKey): Key {
  return { ...key, next: key.next && { ...key.next, droppedRows: 0 } }
}

/** Returns the values of `JOB_FIELDS`. Reading them by a variable name would take as long as encoding them. */
function valuesOf(job: BullJob): readonly unknown[] {
  // biome-ignore format: grouped as in job.ts
  const values = [
    job.id, job.name, job.data, job.opts, job.timestamp, job.delay, job.priority, job.isLifo, job.parent, job.key, job.scheduler,
    job.stage, job.rank, job.place, job.revision, job.run, job.attemptsMade, job.attemptsStarted, job.stalls, job.isOrphan,
    job.processedOn, job.processedBy, job.progress, job.result, job.failedReason, job.stacktrace, job.doom, job.logs, job.logSize, job.familySize,
  ]
  return job.droppedRows === 0 ? values : [...values, job.droppedRows]
}

function jobOf(queue: string, values: readonly unknown[]): BullJob {
  // Start from the usual object literal, so that a restored job takes no more memory than a newly added one.
  const job: Record<keyof BullJob, unknown> = newJob({ queue, name: '', data: '', opts: '', timestamp: 0 }, '')
  for (const [at, field] of JOB_FIELDS.entries()) job[field] = values[at]
  job.droppedRows = values[JOB_FIELDS.length] ?? 0
  return job as BullJob
}
