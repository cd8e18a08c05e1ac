// Storage for the BullMQ queues. Every change goes through this class, which keeps the sorted indexes, the size totals
// and the digest consistent. BullMQ's rules are not here but in the functions of the neighbouring files.
import { Fingerprint } from '../fingerprint.js'
import { ENDED_JOB_BYTES, numberAfter } from '../queues/limits.js'
import { SortedBlocks } from '../queues/sorted-blocks.js'
import { Clients } from './clients.js'
import type { BullLimit, JobName } from './commands.js'
import { EventLog } from './event-log.js'
import { type BullJob, endFieldsOf, hasEnded, sizeOf } from './job.js'
import { BULL_LIMITS, POINT_SIZE, RECORD_SIZE } from './limits.js'
import { BullTable, type Head, type Key, type Scheduler } from './table.js'

/**
 * The default number of events that a queue keeps (as in BullMQ), and the minimum number. The minimum gives readers a
 * chance to see events before they are dropped.
 */
const KEPT_EVENTS = 10_000
const MIN_EVENTS = 100

const byPlace = (one: BullJob, other: BullJob): number => one.place - other.place

export class Store {
  readonly tables: Map<string, BullTable> = new Map()
  readonly clients: Clients = new Clients()
  readonly events: EventLog = new EventLog()
  /** Tables changed by the current entry. They may have jobs to dispatch, or have become empty. */
  readonly touched: Set<BullTable> = new Set()
  /** Jobs that the current entry has assigned to clients. */
  readonly given: BullJob[] = []
  /** Deduplication keys that have a TTL, sorted by expiry. */
  readonly timedKeys: SortedBlocks<Key> = new SortedBlocks(
    (one, other) => one.until - other.until || one.number - other.number,
  )
  readonly open: { jobs: number; size: number; schedulers: number } = { jobs: 0, size: 0, schedulers: 0 }
  readonly #completed = { jobs: new SortedBlocks(byPlace), size: 0 }
  readonly #failed = { jobs: new SortedBlocks(byPlace), size: 0 }
  readonly #fingerprint = new Fingerprint()
  lastNumber = 0
  /**
   * `logTime` is the timestamp of the log entry being applied, and `now` is the wall-clock time of the process that
   * proposed it. Both are in whole ms.
   */
  logTime = 0
  now = 0

  get digest(): string {
    const sums = [this.open.jobs, this.open.size, this.#completed.size + this.#failed.size]
    return [this.lastNumber, this.tables.size, ...sums, this.#fingerprint.text, this.clients.digest].join('/')
  }

  /**
   * The next finished job to evict while over the size limit. It comes from whichever of completed and failed jobs
   * takes more space, so that a flood of one kind doesn't push out the other.
   */
  get firstToEvict(): BullJob | undefined {
    const [completed, failed] = [this.#completed, this.#failed]
    if (completed.size + failed.size <= BULL_LIMITS.endedSize) return undefined
    return (completed.size >= failed.size ? completed : failed).jobs.first
  }

  /** Returns the next number of a strictly increasing sequence. */
  number(): number {
    this.lastNumber = numberAfter(this.lastNumber, this.logTime)
    return this.lastNumber
  }

  /** Returns the queue's table, creating it if necessary, and marks it as changed. */
  touch(name: string): BullTable {
    let table = this.tables.get(name)
    if (table === undefined) this.tables.set(name, (table = new BullTable(name)))
    this.touched.add(table)
    return table
  }

  job(name: JobName | null): BullJob | undefined {
    return name === null ? undefined : this.tables.get(name.queue)?.jobs.get(name.id)
  }

  /** Returns the limit that adding this much would exceed, or null. */
  limitOf({ jobs = 0, size }: { readonly jobs?: number; readonly size: number }): BullLimit | null {
    if (jobs > 0 && this.open.jobs + jobs > BULL_LIMITS.openJobs) return 'openJobs'
    return size > 0 && this.open.size + size > BULL_LIMITS.openSize ? 'openSize' : null
  }

  /** Stores the job with the changes applied, replacing any job with the same id. Returns the stored record. */
  put(job: BullJob, changes: Partial<BullJob>): BullJob {
    const table = this.touch(job.queue)
    // Use the table's name, so that all its jobs share one string.
    const next = { ...job, ...changes, queue: table.name, revision: job.revision + 1 }
    this.load(table, next)
    return next
  }

  load(table: BullTable, job: BullJob): void {
    const before = table.jobs.get(job.id)
    if (before !== undefined) this.#count(table, before, -1)
    table.jobs.set(job.id, job)
    this.#count(table, job, 1)
    if (before?.run) this.clients.removeIfFinished(before.run.process, before.run.client)
  }

  /** Removes a job and the records about its children. */
  remove(name: JobName): void {
    const [table, job] = [this.touch(name.queue), this.job(name)]
    if (job === undefined) return
    this.#count(table, job, -1)
    table.jobs.delete(job.id)
    table.families.delete(job.id)
    if (job.run !== null) this.clients.removeIfFinished(job.run.process, job.run.client)
  }

  setHead(table: BullTable, changes: Partial<Head>): void {
    this.#countHead(table, -1)
    table.head = { ...table.head, ...changes }
    this.#countHead(table, 1)
  }

  /** Stores a scheduler, or removes it if `scheduler` is null. */
  setScheduler(table: BullTable, id: string, scheduler: Scheduler | null): void {
    const before = table.schedulers.get(id)
    if (before !== undefined) this.#countScheduler(table, before, -1)
    if (scheduler === null) return void table.schedulers.delete(id)
    table.schedulers.set(id, scheduler)
    this.#countScheduler(table, scheduler, 1)
  }

  /** Stores a deduplication key, or removes it if `key` is null. */
  setKey(table: BullTable, name: string, key: Key | null): void {
    const before = table.keys.get(name)
    if (before !== undefined) this.#countKey(before, -1)
    if (key === null) return void table.keys.delete(name)
    table.keys.set(name, key)
    this.#countKey(key, 1)
  }

  /** @param fields - alternating names and values. @returns the number of the event */
  emit(queue: string, fields: readonly string[]): number {
    const number = this.number()
    this.events.add({ queue, number, fields }, keptEventsOf(this.touch(queue)))
    return number
  }

  emitOf({ queue, id }: JobName, event: string, ...fields: readonly string[]): void {
    this.emit(queue, ['event', event, 'jobId', id, ...fields])
  }

  /**
   * Recreates the `completed` and `failed` events of the jobs that finished after event number `after`, since snapshots
   * contain no events. Call it right after loading a snapshot. It changes no replicated state.
   */
  rebuildFinishEvents(after: number): void {
    const ended = [this.#completed, this.#failed].flatMap(({ jobs }) => {
      const known = jobs.countOf(({ place }) => place <= after)
      return jobs.slice(known, jobs.size)
    })
    for (const job of ended.sort(byPlace)) {
      const fields = ['event', job.stage, 'jobId', job.id, ...endFieldsOf(job)]
      this.events.add({ queue: job.queue, number: job.place, fields }, keptEventsOf(this.tables.get(job.queue)))
    }
  }

  #count(table: BullTable, job: BullJob, by: 1 | -1): void {
    const change = by === 1 ? 'add' : 'delete'
    const size = sizeOf(job)
    table.stages[job.stage][change](job)
    this.#fingerprint[by === 1 ? 'add' : 'remove'](job.id, job.stage, job.rank, job.place, job.revision)
    if (hasEnded(job)) {
      const ended = job.stage === 'completed' ? this.#completed : this.#failed
      ended.jobs[change](job)
      ended.size += by * (size + ENDED_JOB_BYTES)
      return
    }
    this.open.jobs += by
    this.open.size += by * size
    if (job.run?.isLocked === false) table.unlocked[change](job)
    this.clients.count(job, by)
  }

  #countHead(table: BullTable, by: 1 | -1): void {
    const { lastId, meta, begun, windowEnd, completed, failed } = table.head
    this.open.size += by * POINT_SIZE * ((completed?.points.length ?? 0) + (failed?.points.length ?? 0))
    const numbers = [lastId, meta.size, begun, windowEnd, completed?.count ?? 0, failed?.count ?? 0]
    // Leave the queue-wide counters out of the state hash while they are all zero, because a new queue's initial
    // counters were never added to it.
    if (numbers.some((number) => number !== 0)) this.#fingerprint[by === 1 ? 'add' : 'remove'](...numbers)
  }

  #countScheduler(table: BullTable, scheduler: Scheduler, by: 1 | -1): void {
    const { id, name, data, shown, dueAt, count } = scheduler
    this.open.schedulers += by
    this.open.size += by * (id.length + name.length + data.length + shown.length)
    table.schedulersByDate[by === 1 ? 'add' : 'delete'](scheduler)
    this.#fingerprint[by === 1 ? 'add' : 'remove'](id, dueAt, count)
  }

  #countKey(key: Key, by: 1 | -1): void {
    this.open.size +=
      by * (RECORD_SIZE + key.key.length + key.jobId.length + (key.next === null ? 0 : sizeOf(key.next)))
    if (key.until > 0) this.timedKeys[by === 1 ? 'add' : 'delete'](key)
    this.#fingerprint[by === 1 ? 'add' : 'remove'](key.key, key.jobId, key.until, key.number)
  }
}

function keptEventsOf(table: BullTable | undefined): number {
  return Math.max(Number(table?.head.meta.get('opts.maxLenEvents')) || KEPT_EVENTS, MIN_EVENTS)
}
