// Adds jobs: a single job, a batch, or a flow across several queues. A job whose id already exists isn't added again,
// but may gain a parent.
import type { Steps } from '../steps.js'
import { admit, type Growth, hasSpaceForId, limitOfResult } from './capacity.js'
import type { AddedId, BullLimit, JobName, NewJob, Refused } from './commands.js'
import { deduplicate } from './deduplication.js'
import { list, listUnprocessed, wakeIfFree } from './flows.js'
import { HEAP, heapOfJob } from './heap.js'
import { type BullJob, keyOf, newJob, parentOf, sizeOf } from './job.js'
import { RECORD_SIZE } from './limits.js'
import { enqueue } from './moves.js'
import { hasOwnId } from './own-ids.js'
import { makeSpaceForQueues } from './queue-names.js'
import type { Store } from './store.js'

/** The longest possible generated id, used to estimate a job's size. */
const LONGEST_ID = String(Number.MAX_SAFE_INTEGER)

export function* add(store: Store, jobs: readonly NewJob[]): Steps<readonly AddedId[] | Refused> {
  const refused = yield* limitOf(store, jobs)
  if (refused !== null) return { refused }
  /**
   * Parents that gained an already completed child. They are woken only after the whole batch, because more children
   * may follow.
   */
  const parents: JobName[] = []
  /** Consecutive new children of one parent, which doesn't list them yet. */
  const siblings: BullJob[] = []
  const ids: (string | Refused)[] = []
  for (const job of jobs) {
    ids.push(addOne(store, job, { parents, siblings }))
    yield
  }
  listUnprocessed(store, siblings)
  if (parents.length > 0) {
    const lacking = new Set(jobs.flatMap(({ parent }, at) => (parent && isLost(ids[at]) ? keyOf(parent) : [])))
    for (const parent of parents) if (!lacking.has(keyOf(parent))) wakeIfFree(store, parent)
  }
  return ids.map((id, at) => (id === jobs[at]?.id ? null : id))
}

function isLost(id: string | Refused | undefined): boolean {
  return typeof id !== 'string'
}

function* limitOf(store: Store, jobs: readonly NewJob[]): Steps<BullLimit | null> {
  const growths = new Map<string, Required<Growth>>()
  const queuesWithNewIds = new Set<string>()
  let hasNewQueue = false
  for (const given of jobs) {
    const { queue } = given
    const isNew = !store.tables.has(queue) && !growths.has(queue)
    hasNewQueue ||= isNew
    const before = growths.get(queue) ?? { queue, jobs: 0, size: 0, heap: isNew ? HEAP.queue : 0 }
    const job = newJob(given, given.id ?? LONGEST_ID)
    if (store.keepsIds && given.id !== undefined && hasOwnId(job) && store.job(job) === undefined) {
      queuesWithNewIds.add(queue)
    }
    const link = job.parent === null ? 0 : RECORD_SIZE + 2 * keyOf(job).length
    const key = job.key === null ? 0 : RECORD_SIZE + job.key.length + job.id.length
    const heap =
      heapOfJob(job) + 2 * link + (key === 0 ? 0 : HEAP.key + 2 * key) + (given.hasChildren ? HEAP.family : 0)
    const size = sizeOf(job) + link + key
    growths.set(queue, { queue, jobs: before.jobs + 1, size: before.size + size, heap: before.heap + heap })
    yield
  }
  if (!queuesWithNewIds.values().every((queue) => hasSpaceForId(store, queue))) {
    for (const { queue, jobs } of growths.values()) store.losses.add(queue, 'writes', 'ids', jobs)
    return 'ids'
  }
  if (hasNewQueue && !makeSpaceForQueues(store, [...growths.keys()])) return 'queues'
  return admit(store, ...growths.values())
}

function addOne(
  store: Store,
  given: NewJob,
  { parents, siblings }: { parents: JobName[]; siblings: BullJob[] },
): string | Refused {
  if (given.parent !== undefined && store.job(given.parent) === undefined) return { refused: 'noParent' }
  const table = store.touch(given.queue)
  store.advanceId(table)
  const id = given.id ?? String(table.head.lastId)
  const isPlain = !table.jobs.has(id) && given.deduplication === undefined
  // An existing or deduplicated job may read or remove the parent, so the parent must be up to date by then.
  if (!isPlain || !isSameJob(siblings[0]?.parent, given.parent)) listUnprocessed(store, siblings.splice(0))
  const before = table.jobs.get(id)
  if (before !== undefined) return addAgain(store, before, given, parents)
  const job = newJob(given, id)
  const other = given.deduplication === undefined ? null : deduplicate(store, job, given.deduplication)
  if (other !== null) return other
  enqueue(store, job, given.hasChildren)
  if (job.parent === null) return id
  // Touch the parent's queue now, because queues dispatch in that order, and so number their runs by it.
  store.touch(job.parent.queue)
  siblings.push(job)
  return id
}

function isSameJob(one: JobName | null | undefined, other: JobName | undefined): boolean {
  return one?.id === other?.id && one?.queue === other?.queue
}

function addAgain(store: Store, before: BullJob, { parent }: NewJob, parents: JobName[]): string | Refused {
  if (parent !== undefined) {
    const former = store.job(before.parent)
    if (former !== undefined && keyOf(former) !== keyOf(parent)) return { refused: 'otherParent' }
    const refused = limitOfResult(store, before.result)
    if (refused !== null) {
      store.losses.add(before.queue, 'writes', refused)
      return { refused }
    }
    const child = store.put(before, { parent: parentOf(parent) })
    list(store, child, child.stage === 'completed' ? 'processed' : 'unprocessed', child.result)
    if (child.stage === 'completed') parents.push(parent)
  }
  store.emitOf(before, 'duplicated')
  return before.id
}
