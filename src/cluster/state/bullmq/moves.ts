// Moves a BullMQ job into one of the states in which it waits, such as waiting or delayed. Each move gives the job a
// new position among the jobs in that state.
import type { BullJob } from './job.js'
import type { Store } from './store.js'

interface MoveOptions {
  /** Whether the job goes ahead of all others with the same priority. */
  readonly isFirst?: boolean
  /** The job's previous state, as reported in the event. */
  readonly from?: string
}

/** Moves a job to BullMQ's `wait` state, or to `prioritized` if it has a priority, without emitting an event. */
export function pushWaiting(store: Store, job: BullJob, isFirst: boolean): void {
  const { priority } = job
  const place = isFirst ? -store.number() : store.number()
  store.put(job, { stage: priority === 0 ? 'wait' : 'prioritized', rank: priority, place, run: null })
}

export function toWaiting(store: Store, job: BullJob, { isFirst = false, from }: MoveOptions): void {
  pushWaiting(store, job, isFirst)
  if (from === undefined) store.emitOf(job, 'waiting')
  else store.emitOf(job, 'waiting', 'prev', from)
}

/** Moves a job to `delayed`. It becomes due at `since` plus its delay. */
export function toDelayed(store: Store, job: BullJob, since: number): void {
  const rank = since + job.delay
  store.put(job, { stage: 'delayed', rank, place: store.number(), run: null })
  store.emitOf(job, 'delayed', 'delay', String(rank))
}

export function toWaitingChildren(store: Store, job: BullJob, ...fields: readonly string[]): void {
  store.put(job, { stage: 'waiting-children', rank: store.now, place: store.number(), run: null })
  store.emitOf(job, 'waiting-children', ...fields)
}

/** Stores a new job. */
export function enqueue(store: Store, job: BullJob, hasChildren = false): void {
  store.emitOf(job, 'added', 'name', job.name)
  if (hasChildren) toWaitingChildren(store, job)
  else if (job.delay > 0) toDelayed(store, job, job.timestamp)
  else toWaiting(store, job, { isFirst: job.isLifo && job.priority === 0 })
}
