// The state of the replicated queues. A job is assigned to a worker while a log entry is applied: either the entry that
// adds the job, or the one that frees a worker. So a job costs two entries (add and finish), nothing polls, and no
// wake-up can be lost. A running job stays with its process while that process is registered; the assignment has no
// timeout, because the replicated clock may jump.
import type { StateEmitter } from '../events.js'
import { keptBytes } from '../stored-value.js'
import type { PartContext, Incarnation, StatePart } from '../part.js'
import type { AddCommand, Added, QueueLimit, QueueAnswer, QueueCommand, CapacityCommand, RunEnd } from './commands.js'
import { afterRun, idOf, type Job, type Moment, newJob, sizeOf } from './job.js'
import { Jobs } from './jobs.js'
import { numberAfter, QUEUE_LIMITS } from './limits.js'
import { jobOf, type QueueRecord, recordsOf } from './queue-records.js'
import { QueueTable, type Schedule } from './queue-table.js'
import { Schedules } from './schedules.js'
import { Workers } from './workers.js'

type Of<Type extends QueueCommand['type']> = QueueCommand & { readonly type: Type }

const YES = { type: 'yes' } as const
const NO = { type: 'no' } as const
/** Length of a generated id, used to estimate a job's size. */
const ID_LENGTH = 11

export class Queues implements StatePart<QueueCommand, QueueAnswer> {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #tables = new Map<string, QueueTable>()
  readonly #workers = new Workers()
  readonly #jobs: Jobs
  readonly #schedules: Schedules
  /** Tables changed by the current entry. They may have jobs to dispatch, or have become empty. */
  readonly #touched = new Set<QueueTable>()
  /**
   * The queues' own sequence counter. They don't share the counter for lock fencing tokens, because a busy queue would
   * push those tokens far ahead of the timestamps that they normally track.
   */
  #lastNumber = 0
  /** Timestamp of the log entry being applied, in whole ms. */
  #now = 0
  /** The queue that is currently being restored from a snapshot. */
  #loading = new QueueTable('')

  constructor(queueEvent: StateEmitter['queueEvent']) {
    this.#queueEvent = queueEvent
    this.#jobs = new Jobs(queueEvent, this.#workers)
    this.#schedules = new Schedules(queueEvent)
  }

  /** Returns the queue's table, or undefined if the queue is empty. */
  table(name: string): QueueTable | undefined {
    return this.#tables.get(name)
  }

  tables(): Iterable<QueueTable> {
    return this.#tables.values()
  }

  /** Returns the jobs that the given process is running, in order of assignment. */
  jobsOf(process: Incarnation): readonly Job[] {
    const all = this.#workers
      .of(process)
      .flatMap(({ table, jobs }) => [...jobs].flatMap((id) => table.jobs.get(id) ?? []))
    return all.sort((one, other) => (one.run?.token ?? 0) - (other.run?.token ?? 0))
  }

  /** Returns whether the limits allow this process to run more jobs of the given queue concurrently. */
  hasCapacityFor(process: Incarnation, queue: string): boolean {
    return (
      (this.#tables.has(queue) || this.#tables.size < QUEUE_LIMITS.queues) && this.#workers.capacityLeft(process) > 0
    )
  }

  get digest(): string {
    if (this.#lastNumber === 0 && this.#tables.size === 0) return ''
    return [this.#lastNumber, this.#tables.size, this.#jobs.digest, this.#workers.digest, this.#schedules.digest].join(
      '/',
    )
  }

  apply(command: QueueCommand, process: Incarnation, { timestamp }: PartContext): QueueAnswer {
    this.#now = Math.floor(timestamp)
    const limit = this.#limitOfOne(command)
    if (limit !== null) return { type: 'full', limit }
    const answer = this.#answer(this.#touch(command.queue), command, process)
    this.#dispatch()
    return answer
  }

  /** Returns the limit that these jobs would exceed together, or null if they all fit. */
  limitOf(commands: readonly AddCommand[]): QueueLimit | null {
    const names = new Set(commands.map(({ queue }) => queue).filter((name) => !this.#tables.has(name)))
    if (names.size > 0 && this.#tables.size + names.size > QUEUE_LIMITS.queues) return 'queues'
    const fresh = commands.filter(({ queue, id }) => id === undefined || !counts(this.#tables.get(queue)?.jobs.get(id)))
    const sizes = fresh.map(({ id, data, group = '' }) => (id?.length ?? ID_LENGTH) + data.length + group.length)
    return this.#limitOfMore({ jobs: fresh.length, bytes: sizes.reduce((sum, size) => sum + size, 0) })
  }

  processEnded(process: Incarnation, { timestamp }: PartContext, isClosed: boolean): void {
    this.#now = Math.floor(timestamp)
    const workers = this.#workers.of(process)
    for (const worker of workers) this.#workers.setCapacity(this.#touch(worker.table.name), { ...worker, room: 0 })
    for (const job of this.jobsOf(process))
      this.#finish(job, { how: isClosed || job.run?.isPending ? 'returned' : 'stalled' })
    for (const { worker } of workers) this.#workers.removeIfFinished(process, worker)
    for (const table of this.#tables.values()) this.#schedules.processEnded(table, process)
    this.#dispatch()
  }

  /**
   * Returns when the next delayed job or schedule is due. The expiry of finished jobs isn't included, because heartbeat
   * entries are frequent enough to trigger their eviction.
   */
  nextDue(): number | null {
    const [job, schedule] = [this.#jobs.firstDelayed?.at, this.#schedules.first?.dueAt]
    return job === undefined ? (schedule ?? null) : Math.min(job, schedule ?? job)
  }

  takeDue({ timestamp }: PartContext): void {
    if (this.#tables.size === 0) return
    this.#now = Math.floor(timestamp)
    for (let left: number = QUEUE_LIMITS.dueAtOnce; left > 0; left--) {
      const job = this.#jobs.firstDelayed
      if (job === undefined || job.at > this.#now) break
      this.#put({ ...job, state: 'waiting', at: 0, place: this.#moment().number })
    }
    for (let left: number = QUEUE_LIMITS.dueAtOnce; left > 0; left--) {
      const schedule = this.#schedules.first
      if (schedule === undefined || schedule.dueAt > this.#now) break
      this.#addRunOf(schedule)
    }
    for (let left: number = QUEUE_LIMITS.dueAtOnce; left > 0; left--) {
      const job = this.#jobs.firstToEvict(this.#now)
      if (job === undefined) break
      this.#jobs.remove(this.#touch(job.queue), job)
    }
    this.#dispatch()
  }

  save(): Iterable<object> {
    return recordsOf(this.#lastNumber, this.#tables.values())
  }

  load(given: object): void {
    const record = given as QueueRecord
    const table = this.#loading
    if ('length' in record) this.#jobs.load(table, jobOf(table.name, record))
    else if ('lastNumber' in record) this.#lastNumber = record.lastNumber
    else if ('worker' in record) this.#workers.setCapacity(table, record)
    else if ('template' in record) this.#schedules.load(table, record)
    else {
      this.#loading = Object.assign(new QueueTable(record.table), {
        isPaused: record.isPaused,
        atOnceInAll: record.atOnceInAll,
      })
      this.#loading.readyQueue.atOncePerGroup = record.atOncePerGroup
      this.#tables.set(record.table, this.#loading)
    }
  }

  #limitOfOne(command: QueueCommand): QueueLimit | null {
    if (command.type === 'add') return this.limitOf([command])
    const table = this.#tables.get(command.queue)
    const makesOne =
      command.type === 'schedule' ||
      (command.type === 'room' && command.room > 0) ||
      (command.type === 'pause' && command.isPaused)
    if (table === undefined && makesOne && this.#tables.size >= QUEUE_LIMITS.queues) return 'queues'
    if (command.type === 'retry') {
      const job = table?.jobs.get(command.id)
      return job?.state === 'failed' ? this.#limitOfMore({ jobs: 1, bytes: sizeOf(job) }) : null
    }
    if (command.type !== 'schedule') return null
    const before = table?.schedules.get(command.name)
    if (before === undefined && this.#schedules.total.count >= QUEUE_LIMITS.schedules) return 'schedules'
    return this.#limitOfMore({ jobs: 0, bytes: command.data.length - (before?.template.data.length ?? 0) })
  }

  #limitOfMore({ jobs, bytes }: { readonly jobs: number; readonly bytes: number }): QueueLimit | null {
    const { open } = this.#jobs
    if (jobs > 0 && open.jobs + jobs > QUEUE_LIMITS.openJobs) return 'openJobs'
    return bytes > 0 && open.bytes + this.#schedules.total.bytes + bytes > QUEUE_LIMITS.openBytes ? 'openBytes' : null
  }

  #answer(table: QueueTable, command: QueueCommand, process: Incarnation): QueueAnswer {
    switch (command.type) {
      case 'add':
        return this.#add(table, command)
      case 'room':
        return this.#setCapacity(table, command, process)
      case 'finish':
      case 'progress':
        return this.#ofRun(table.jobs.get(command.id), command)
      case 'cancel':
        return this.#cancel(table, table.jobs.get(command.id))
      case 'retry':
        return this.#retry(table.jobs.get(command.id))
      case 'pause':
        table.isPaused = command.isPaused
        return YES
      case 'schedule':
        this.#schedules.declare(table, command, process, this.#moment())
        return YES
      case 'unschedule':
      case 'knows':
      case 'date':
        return this.#ofSchedule(table, command, process)
    }
  }

  #add(table: QueueTable, command: AddCommand): Added {
    const before = command.id === undefined ? undefined : table.jobs.get(command.id)
    if (counts(before)) return { type: 'added', id: before.id, number: before.number, isNew: false }
    let moment = this.#moment()
    let id = command.id ?? idOf(moment.number)
    while (command.id === undefined && table.jobs.has(id)) {
      moment = this.#moment()
      id = idOf(moment.number)
    }
    const job = newJob({ queue: table.name, id }, command, moment)
    // The new job waits for the cancelled run to end, so that an id never has two concurrent runs.
    this.#put(before?.run ? { ...job, state: 'running', run: { ...before.run, recall: 'replaced' } } : job)
    return { type: 'added', id, number: job.number, isNew: true }
  }

  #setCapacity(table: QueueTable, command: CapacityCommand, process: Incarnation): QueueAnswer {
    const { worker, atOnceInAll = 0, atOncePerGroup = 0 } = command
    if ((this.#workers.get(process, worker)?.table ?? table) !== table) return NO
    const room = this.#workers.setCapacity(table, { process, worker, room: command.room, turn: this.#moment().number })
    this.#workers.removeIfFinished(process, worker)
    if (command.room > 0) {
      table.atOnceInAll = atOnceInAll
      table.readyQueue.atOncePerGroup = atOncePerGroup
    }
    return { type: 'room', room }
  }

  #ofRun(job: Job | undefined, command: Of<'finish' | 'progress'>): QueueAnswer {
    if (job?.run?.token !== command.token) return NO
    if (command.type === 'finish') this.#finish(job, command)
    else if (job.run.recall === null) {
      const { process, worker, token } = job.run
      this.#put({ ...job, run: { process, worker, token, progress: keptBytes(command.progress), recall: null } })
    }
    return YES
  }

  #finish(job: Job, end: RunEnd): void {
    const next = afterRun(job, end, this.#moment())
    if (next === null) this.#jobs.remove(this.#touch(job.queue), job)
    else {
      // Don't store the job's error if the queues are at their size limit: for a million jobs awaiting a retry, the
      // errors would take more space than the job data.
      const isTooMuch =
        next.state === 'delayed' && this.#limitOfMore({ jobs: 0, bytes: sizeOf(next) - sizeOf(job) }) !== null
      this.#put(isTooMuch ? { ...next, error: null } : next)
    }
    if (job.run !== null) this.#workers.removeIfFinished(job.run.process, job.run.worker)
  }

  #cancel(table: QueueTable, job: Job | undefined): QueueAnswer {
    if (!counts(job) || job.state === 'done') return NO
    if (job.run === null) this.#jobs.remove(table, job)
    else this.#jobs.load(table, { ...job, run: { ...job.run, recall: 'cancelled' } })
    this.#queueEvent('cancelled', job)
    return YES
  }

  #retry(job: Job | undefined): QueueAnswer {
    if (job?.state !== 'failed') return NO
    this.#put({ ...job, state: 'waiting', attempts: job.failures + 1, stalls: 0, at: 0, place: this.#moment().number })
    return YES
  }

  #ofSchedule(table: QueueTable, command: Of<'unschedule' | 'knows' | 'date'>, process: Incarnation): QueueAnswer {
    const schedule = table.schedules.get(command.name)
    if (schedule === undefined) return NO
    if (command.type === 'date') {
      if (schedule.question !== command.question || schedule.dueAt !== 0) return NO
      if (command.dueAt === undefined) this.#schedules.remove(table, schedule)
      else this.#schedules.put(table, { ...schedule, dueAt: Math.max(command.dueAt, schedule.after + 1) })
    } else if (command.type === 'unschedule') this.#schedules.remove(table, schedule)
    else if (schedule.everyMs > 0 || schedule.knownTo.includes(process)) return NO
    else this.#schedules.put(table, { ...schedule, knownTo: [...schedule.knownTo, process] })
    return YES
  }

  /**
   * Adds a schedule's due job, even if the queues are full. The run is skipped while the previous one is still waiting,
   * so runs never pile up.
   */
  #addRunOf(schedule: Schedule): void {
    const { queue, name, dueAt, template, lastJob } = schedule
    const table = this.#touch(queue)
    const last = table.jobs.get(lastJob)?.state
    const id = last === 'waiting' || last === 'delayed' ? lastJob : `${name}@${dueAt}`
    this.#add(table, { ...template, type: 'add', queue, id })
    this.#schedules.advance(table, schedule, id, this.#moment())
  }

  /** Assigns jobs until there are no more free workers or no more runnable jobs. */
  #dispatch(): void {
    for (const table of this.#touched) {
      while (table.isOpen) {
        const [free, job] = [table.free.first, table.readyQueue.next]
        if (free === undefined || job === undefined) break
        const run = {
          process: free.process,
          worker: free.worker,
          token: this.#moment().number,
          progress: '',
          recall: null,
        }
        this.#jobs.put(table, { ...job, state: 'running', run: job.stalls > 0 ? { ...run, isPending: true } : run })
      }
      if (table.isEmpty) this.#tables.delete(table.name)
    }
    if (this.#touched.size > 0) this.#touched.clear()
  }

  #put(job: Job): void {
    this.#jobs.put(this.#touch(job.queue), job)
  }

  #touch(name: string): QueueTable {
    let table = this.#tables.get(name)
    if (table === undefined) this.#tables.set(name, (table = new QueueTable(name)))
    this.#touched.add(table)
    return table
  }

  #moment(): Moment {
    this.#lastNumber = numberAfter(this.#lastNumber, this.#now)
    return { now: this.#now, number: this.#lastNumber }
  }
}

/** Returns whether the job still occupies its id. A failed or cancelled job doesn't. */
function counts(job: Job | undefined): job is Job & { readonly state: Exclude<Job['state'], 'failed'> } {
  return job !== undefined && job.state !== 'failed' && job.run?.recall !== 'cancelled'
}
