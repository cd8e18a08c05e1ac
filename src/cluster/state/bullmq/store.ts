// The stored data of BullMQ's queues. Every change goes through here, which keeps the orders, the sums for the bounds
// and the digest in step. It knows no rule of BullMQ: those are functions in the neighbouring files.
import { Fingerprint } from '../fingerprint.js'
import { ENDED_JOB_BYTES, numberAfter } from '../queues/limits.js'
import { SortedBlocks } from '../queues/sorted-blocks.js'
import { Clients } from './clients.js'
import type { FullBull, JobName } from './commands.js'
import { EventLog } from './event-log.js'
import { type BullJob, endFieldsOf, hasEnded, sizeOf } from './job.js'
import { BULL_LIMITS, POINT_SIZE, RECORD_SIZE } from './limits.js'
import { BullTable, type Head, type Key, type Scheduler } from './table.js'

/** Events that a queue keeps by default, as in BullMQ, and the minimum it keeps, so that a reader gets its turn. */
const KEPT_EVENTS = 10_000
const LEAST_EVENTS = 100

const byPlace = (one: BullJob, other: BullJob): number => one.place - other.place

export class Store {
  readonly tables: Map<string, BullTable> = new Map()
  readonly clients: Clients = new Clients()
  readonly events: EventLog = new EventLog()
  /** Changed by this entry: they may have a job to hand out, or be empty. */
  readonly touched: Set<BullTable> = new Set()
  /** Jobs that this entry has given to a client. */
  readonly given: BullJob[] = []
  /** Keys that end by time. */
  readonly timedKeys: SortedBlocks<Key> = new SortedBlocks(
    (one, other) => one.until - other.until || one.number - other.number,
  )
  readonly open: { jobs: number; size: number; schedulers: number } = { jobs: 0, size: 0, schedulers: 0 }
  readonly #completed = { jobs: new SortedBlocks(byPlace), size: 0 }
  readonly #failed = { jobs: new SortedBlocks(byPlace), size: 0 }
  readonly #fingerprint = new Fingerprint()
  lastNumber = 0
  /** Of the entry that is applied, in whole ms: its log time, and the date of its caller. */
  logTime = 0
  now = 0

  get digest(): string {
    const sums = [this.open.jobs, this.open.size, this.#completed.size + this.#failed.size]
    return [this.lastNumber, this.tables.size, ...sums, this.#fingerprint.text, this.clients.digest].join('/')
  }

  /** A finished job that has to go for room: of the kind that takes more, so that a flood of one kind doesn't push out the other. */
  get firstToForget(): BullJob | undefined {
    const [completed, failed] = [this.#completed, this.#failed]
    if (completed.size + failed.size <= BULL_LIMITS.endedSize) return undefined
    return (completed.size >= failed.size ? completed : failed).jobs.first
  }

  /** Greater than all before it. */
  number(): number {
    this.lastNumber = numberAfter(this.lastNumber, this.logTime)
    return this.lastNumber
  }

  /** Creates it if necessary. */
  touch(name: string): BullTable {
    let table = this.tables.get(name)
    if (table === undefined) this.tables.set(name, (table = new BullTable(name)))
    this.touched.add(table)
    return table
  }

  job(name: JobName | null): BullJob | undefined {
    return name === null ? undefined : this.tables.get(name.queue)?.jobs.get(name.id)
  }

  /** The bound that adding this much would exceed. */
  limitOf({ jobs = 0, size }: { readonly jobs?: number; readonly size: number }): FullBull | null {
    if (jobs > 0 && this.open.jobs + jobs > BULL_LIMITS.openJobs) return 'openJobs'
    return size > 0 && this.open.size + size > BULL_LIMITS.openSize ? 'openSize' : null
  }

  /** Replaces the job with the same id, if there is one. Returns the record that is stored. */
  put(job: BullJob, changes: Partial<BullJob>): BullJob {
    const table = this.touch(job.queue)
    // With the name of the table, so that its jobs share one string.
    const next = { ...job, ...changes, queue: table.name, revision: job.revision + 1 }
    this.load(table, next)
    return next
  }

  load(table: BullTable, job: BullJob): void {
    const before = table.jobs.get(job.id)
    if (before !== undefined) this.#count(table, before, -1)
    table.jobs.set(job.id, job)
    this.#count(table, job, 1)
    if (before?.run) this.clients.forgetIfOver(before.run.process, before.run.client)
  }

  /** With what it knows of its children. */
  remove(name: JobName): void {
    const [table, job] = [this.touch(name.queue), this.job(name)]
    if (job === undefined) return
    this.#count(table, job, -1)
    table.jobs.delete(job.id)
    table.families.delete(job.id)
    if (job.run !== null) this.clients.forgetIfOver(job.run.process, job.run.client)
  }

  setHead(table: BullTable, changes: Partial<Head>): void {
    this.#countHead(table, -1)
    table.head = { ...table.head, ...changes }
    this.#countHead(table, 1)
  }

  /** Null removes it. */
  setScheduler(table: BullTable, id: string, scheduler: Scheduler | null): void {
    const before = table.schedulers.get(id)
    if (before !== undefined) this.#countScheduler(table, before, -1)
    if (scheduler === null) return void table.schedulers.delete(id)
    table.schedulers.set(id, scheduler)
    this.#countScheduler(table, scheduler, 1)
  }

  /** Null removes it. */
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

  /** Right after a snapshot was loaded: makes the events of the jobs that finished after that number. Changes nothing replicated. */
  recallEnds(after: number): void {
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
    // A new table was never counted in.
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
  return Math.max(Number(table?.head.meta.get('opts.maxLenEvents')) || KEPT_EVENTS, LEAST_EVENTS)
}
