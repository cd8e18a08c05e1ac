// The schedules of all queues, and their due times. Unless a schedule has a fixed interval, its dates are computed by
// one of the processes that declared it, not by the state machine. Time zone data differs between Node.js versions, so
// the replicated state must not depend on it.
import type { SkipReason, StateEmitter } from '../events.js'
import { Fingerprint } from '../fingerprint.js'
import type { Incarnation, PartContext } from '../part.js'
import { FEATURES } from '../versions.js'
import type { QueueCommand, ScheduleCommand } from './commands.js'
import { heapOfSchedule } from './heap-size.js'
import type { Moment } from './job.js'
import { QUEUE_LIMITS } from './limits.js'
import type { QueueBudget } from './queue-budget.js'
import type { QueueTable, Schedule } from './queue-table.js'
import { SortedBlocks } from './sorted-blocks.js'

type ScheduleChange = QueueCommand & { readonly type: 'unschedule' | 'knows' | 'date' }

export class Schedules {
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #budget: QueueBudget
  readonly #due = new SortedBlocks<Schedule>((one, other) => one.dueAt - other.dueAt || one.question - other.question)
  readonly #fingerprint = new Fingerprint()
  readonly total: { count: number; bytes: number } = { count: 0, bytes: 0 }

  constructor(queueEvent: StateEmitter['queueEvent'], budget: QueueBudget) {
    this.#budget = budget
    this.#queueEvent = queueEvent
  }

  get digest(): string {
    return `${this.total.count}/${this.#fingerprint.text}`
  }

  get first(): Schedule | undefined {
    return this.#due.first
  }

  /**
   * Declares a schedule. Applications redeclare their schedules on every start, which neither postpones a run nor loses
   * an overdue one.
   */
  declare(table: QueueTable, command: ScheduleCommand, process: Incarnation, { now, number }: Moment): void {
    const { queue, name, everyMs = 0, data, attempts, retryMs, timeoutMs, priority, group } = command
    const before = table.schedules.get(name)
    const isOverdue = before !== undefined && before.dueAt <= now
    const after = before !== undefined && (isOverdue || everyMs > 0) ? before.after : now
    const others = before?.knownTo.filter((each) => each !== process) ?? []
    this.put(table, {
      queue,
      name,
      everyMs,
      after,
      question: number,
      lastJob: before?.lastJob ?? '',
      template: { data: new Uint8Array(data), attempts, retryMs, timeoutMs, priority, group },
      dueAt: everyMs > 0 ? after + everyMs : 0,
      knownTo: everyMs > 0 ? [] : [process, ...others],
    })
    if (before?.everyMs === 0 && everyMs > 0) this.#queueEvent('unruled', before)
  }

  /** Applies a command to an existing schedule. Returns whether it had an effect. */
  change(table: QueueTable, command: ScheduleChange, process: Incarnation): boolean {
    const schedule = table.schedules.get(command.name)
    if (schedule === undefined) return false
    if (command.type === 'date') {
      if (schedule.question !== command.question || schedule.dueAt !== 0) return false
      if (command.dueAt === undefined) this.remove(table, schedule)
      else this.put(table, { ...schedule, dueAt: Math.max(command.dueAt, schedule.after + 1) })
    } else if (command.type === 'unschedule') this.remove(table, schedule)
    else if (schedule.everyMs > 0 || schedule.knownTo.includes(process)) return false
    else this.put(table, { ...schedule, knownTo: [...schedule.knownTo, process] })
    return true
  }

  /**
   * Returns why a due run must be skipped, or null: the previous one is still waiting, so that runs never pile up; from
   * state version 5, earlier runs hold the schedule's share of the slots. From version 6, retries have their own bound.
   */
  skipReasonOf(table: QueueTable, { name, lastJob }: Schedule, { version }: PartContext): SkipReason | null {
    const { scheduledRuns: runs, jobs } = table
    const last = jobs.get(lastJob)
    const isRunning = runs.runningCount(name) > 0
    const isQueued = last?.state === 'waiting' || last?.state === 'delayed'
    if (isRunning && version >= FEATURES.scheduleShares.version && runs.hasUsedShare(table, name)) return 'running'
    if (isQueued && last.failures === 0) return isRunning ? 'running' : 'waiting'
    const isHeld =
      version < FEATURES.separateRetries.version ? isQueued : runs.retryingCount(name) >= QUEUE_LIMITS.retryingRuns
    return isHeld ? 'retrying' : null
  }

  /** Advances a schedule after its job was added. The next run is in the future, however many were missed. */
  advance(table: QueueTable, schedule: Schedule, lastJob: string, { now, number }: Moment): void {
    const { everyMs, dueAt } = schedule
    const after = everyMs > 0 ? now - ((now - dueAt) % everyMs) : now
    if (everyMs > 0 && after > dueAt) this.#queueEvent('skipped', schedule, 'missed', (after - dueAt) / everyMs)
    this.put(table, { ...schedule, question: number, after, dueAt: everyMs > 0 ? after + everyMs : 0, lastJob })
  }

  processEnded(table: QueueTable, process: Incarnation): void {
    for (const schedule of [...table.schedules.values()]) {
      const knownTo = schedule.knownTo.filter((each) => each !== process)
      if (knownTo.length < schedule.knownTo.length) this.put(table, { ...schedule, knownTo })
    }
  }

  put(table: QueueTable, schedule: Schedule): void {
    this.load(table, schedule)
    if (schedule.dueAt === 0) this.#queueEvent('undated', schedule)
  }

  load(table: QueueTable, schedule: Schedule): void {
    const before = table.schedules.get(schedule.name)
    if (before !== undefined) this.#count(table, before, -1)
    table.schedules.set(schedule.name, schedule)
    this.#count(table, schedule, 1)
  }

  remove(table: QueueTable, schedule: Schedule): void {
    this.#count(table, schedule, -1)
    table.schedules.delete(schedule.name)
    this.#queueEvent('unruled', schedule)
  }

  #count(table: QueueTable, schedule: Schedule, by: 1 | -1): void {
    const { queue, name, question, dueAt, knownTo, template } = schedule
    this.total.count += by
    this.total.bytes += by * template.data.length
    const amount = { jobs: 0, bytes: template.data.length, heapBytes: heapOfSchedule(schedule) }
    this.#budget.count(table, 'held', amount, by)
    this.#fingerprint[by === 1 ? 'add' : 'remove'](queue, name, question, dueAt, knownTo.length)
    if (dueAt > 0) this.#due[by === 1 ? 'add' : 'delete'](schedule)
  }
}
