// The replicated state of `helios-raft/bullmq`. It routes each command to its handler and then dispatches the jobs that
// became ready.
import type { BudgetUsage, StateLimits } from '../budgets.js'
import type { StateEmitter } from '../events.js'
import type { PartContext, Incarnation, StatePart } from '../part.js'
import { finish, type Steps } from '../steps.js'
import { add } from './adding.js'
import { evictFinished } from './capacity.js'
import { changeJob, limit, pause, reviveAll, setMeta } from './changes.js'
import { type Asked, type BullAnswer, type BullCommand, isRefused, type NewJob, type Outcome } from './commands.js'
import { keyIn } from './deduplication.js'
import { clientOf, open, processEnded, recover, rest, settle, take, unlock } from './dispatch.js'
import { HEAP } from './heap.js'
import { BULL_LIMITS } from './limits.js'
import { makeSpaceForQueues } from './queue-names.js'
import { type BullRecord, loadRecord, recordsOf } from './records.js'
import { detachFromParent, dropChosen, obliterate, prune, remove } from './removal.js'
import { endRun } from './run-ends.js'
import { repeat, schedule, unschedule } from './schedulers.js'
import { Store } from './store.js'
import { BullTable } from './table.js'

/** The commands that may create a queue. `add` does its own check, because it may name several. */
const QUEUE_CREATING_COMMANDS: readonly BullCommand['type'][] = ['open', 'schedule', 'meta', 'pause', 'limit']

/** The commands that take one step for each job of a flow. */
const FLOW_COMMANDS = ['add', 'addStaged', 'remove', 'prune'] as const
export type FlowCommand = Extract<BullCommand, { readonly type: (typeof FLOW_COMMANDS)[number] }>

export function isFlowCommand(command: BullCommand): command is FlowCommand {
  return (FLOW_COMMANDS as readonly string[]).includes(command.type)
}

type TakeStaged = (keys: readonly string[]) => readonly NewJob[] | null

export class BullQueues implements StatePart<BullCommand, BullAnswer> {
  /** Callers must treat the store as read-only. */
  readonly store: Store = new Store()
  readonly #queueEvent: StateEmitter['queueEvent']
  readonly #takeStaged: TakeStaged
  #loading = new BullTable('')

  constructor(queueEvent: StateEmitter['queueEvent'], takeStaged: TakeStaged = () => null) {
    this.#takeStaged = takeStaged
    this.#queueEvent = queueEvent
  }

  get digest(): string {
    const { lastNumber, tables } = this.store
    return lastNumber === 0 && tables.size === 0 ? '' : this.store.digest
  }

  get heapBytes(): number {
    return this.store.heapBytes
  }

  get historyBytes(): number {
    return this.store.eventHeap
  }

  usage({ jobs, jobBytes, doneJobBytes }: StateLimits): readonly BudgetUsage[] {
    const { unevictable, completed } = this.store
    return [
      { name: 'bullmqJobs', bytes: unevictable.size, maxBytes: jobBytes, items: unevictable.jobs, maxItems: jobs },
      {
        name: 'bullmqDoneJobs',
        bytes: completed.size,
        maxBytes: doneJobBytes,
        items: completed.jobs.size,
        maxItems: null,
      },
    ]
  }

  apply(command: BullCommand, process: Incarnation, context: PartContext): BullAnswer {
    if (isFlowCommand(command)) return finish(this.stepsOf(command, process, context))
    const end = this.#begin(command, process, context)
    return end(this.#outcomeOf(command, process))
  }

  *stepsOf(command: FlowCommand, process: Incarnation, context: PartContext): Steps<BullAnswer> {
    const { store } = this
    const end = this.#begin(command, process, context)
    if (command.type === 'add' || command.type === 'addStaged') {
      const jobs = command.type === 'add' ? command.jobs : this.#takeStaged(command.keys)
      return end(jobs === null ? { refused: 'noJob' } : yield* add(store, jobs))
    }
    const job = store.touch(command.queue).jobs.get(command.id)
    return end(yield* command.type === 'remove' ? remove(store, job, command.withChildren) : prune(store, job))
  }

  processEnded(process: Incarnation, context: PartContext, isClosed: boolean): void {
    this.store.begin(context)
    processEnded(this.store, process, isClosed)
    this.#settle()
  }

  /**
   * Always null, because BullMQ queues need no timer: workers request due jobs by their own clocks, and expired data
   * can be removed when the next heartbeat is applied.
   */
  nextDue(): null {
    return null
  }

  takeDue(context: PartContext): void {
    const { store } = this
    if (store.tables.size === 0 && store.eventHeap === 0) return
    store.begin(context)
    for (let left: number = BULL_LIMITS.atOnce; left > 0; left--) {
      const key = store.timedKeys.first
      if (key === undefined || key.until > store.logTime) break
      store.setKey(store.touch(key.queue), key.key, null)
    }
    evictFinished(store, BULL_LIMITS.atOnce)
    this.#settle()
  }

  save(): Iterable<object> {
    return recordsOf(this.store)
  }

  load(record: object): void {
    this.#loading = loadRecord(this.store, this.#loading, record as BullRecord)
  }

  /** Returns the function that ends the command. */
  #begin({ now, queue }: BullCommand, process: Incarnation, context: PartContext): (outcome: Outcome) => BullAnswer {
    const { store } = this
    store.begin(context)
    store.now = now
    const heapBefore = store.heapBytes
    return (outcome) => {
      if (isRefused(outcome) && (outcome.refused === 'queues' || outcome.refused === 'schedulers')) {
        store.losses.add(queue, 'writes', outcome.refused)
      }
      // Allow enough evictions to free as much memory as the command added, even if the completed jobs are very small.
      const added = Math.max(0, store.heapBytes - heapBefore)
      if (store.hasBudgets) evictFinished(store, BULL_LIMITS.atOnce + Math.ceil(added / HEAP.job))
      this.#settle(process)
      return { type: 'bullmq', outcome }
    }
  }

  #outcomeOf(command: Exclude<BullCommand, FlowCommand>, process: Incarnation): Outcome {
    const { store } = this
    if (QUEUE_CREATING_COMMANDS.includes(command.type) && !makeSpaceForQueues(store, [command.queue])) {
      return { refused: 'queues' }
    }
    const table = store.touch(command.queue)
    switch (command.type) {
      case 'open':
        return open(store, command, process)
      case 'take': {
        const client = clientOf(store, table, process, command.client)
        return client === undefined ? { refused: 'noClient' } : take(store, client, command.room)
      }
      case 'rest':
        return rest(store, command, process)
      case 'finish':
      case 'delay':
      case 'retry':
      case 'return':
      case 'await':
        return endRun(store, command, process)
      case 'unlock':
        return unlock(store, table.jobs.get(command.id), command.run)
      case 'recover':
        return recover(store, table, command.maxStalls)
      case 'data':
      case 'progress':
      case 'log':
      case 'postpone':
      case 'prioritize':
      case 'revive':
        return changeJob(store, table.jobs.get(command.id), command)
      case 'detach':
        return detachFromParent(store, table.jobs.get(command.id))
      default:
        return this.#ofQueue(table, command)
    }
  }

  #ofQueue(table: BullTable, command: OfQueue): Outcome {
    const { store } = this
    switch (command.type) {
      case 'reviveAll':
        return reviveAll(store, table, command)
      case 'drop':
        return dropChosen(store, table, command)
      case 'obliterate':
        return obliterate(store, table, command.isForced)
      case 'free': {
        const key = keyIn(table, command.key, store.logTime)
        if (key === undefined || (command.id ?? key.jobId) !== key.jobId) return 0
        store.setKey(table, key.key, null)
        return 1
      }
      case 'schedule':
        return schedule(store, table, command)
      case 'repeat':
        return repeat(store, table, command)
      case 'unschedule':
        return unschedule(store, table, command.id)
      case 'meta':
        return setMeta(store, table, command.set, command.unset)
      case 'pause':
        return pause(store, table, command.isPaused)
      case 'limit':
        return limit(store, table, command.forMs)
      case 'publish':
        return store.emit(table.name, command.fields.flat())
      case 'trim':
        store.events.trim(table.name, command.keep)
        return 0
    }
  }

  #settle(author: Incarnation | null = null): void {
    const { store } = this
    for (const pressure of store.losses.take()) this.#queueEvent('pressure', pressure)
    if (store.touched.length === 0) return
    for (const table of store.touched) {
      settle(store, table, author)
      if (table.isEmpty) store.tables.delete(table.name)
    }
    const names = store.touched.map(({ name }) => name)
    this.#queueEvent('bullmq', names, store.given.splice(0))
    store.clearTouched()
  }
}

// biome-ignore format: a list of names
type OfQueue = Asked<
  'reviveAll' | 'drop' | 'obliterate' | 'free' | 'schedule' | 'repeat' | 'unschedule' | 'meta' | 'pause' | 'limit' | 'publish' | 'trim'
>
