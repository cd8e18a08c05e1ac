// `cluster.queue(name)`. Reads are synchronous and served from the local node's state; writes go through the log.
import { checkCount, checkGivenKeys, checkMethods, oneOf, refuse, show } from '../../base/option-checks.js'
import { inCurrentContext } from '../engine/async-context.js'
import { withCallContext } from '../engine/call-errors.js'
import { checkName } from '../engine/check-name.js'
import type { Added, QueueAnswer, QueueCommand } from '../state/queues/commands.js'
import type { Job } from '../state/queues/job.js'
import { QueueTable } from '../state/queues/queue-table.js'
import { addMany } from './add-many.js'
import { addCommandOf, NO_OPTIONS, intervalOf, templateOf } from './checks.js'
import type { ClusterQueues } from './cluster-queues.js'
import { deleteFailed, retryFailed } from './failed-jobs.js'
import { fullError } from './full-error.js'
import { infosOf, oldestOf, pageOf } from './listing.js'
import { checkRule } from './schedule-rules.js'
import type * as Public from './types.js'

/** Maximum length of a schedule's name. Leaves space for the due time in its job ids. */
const SCHEDULE_NAME_LENGTH = 1_000
const EMPTY = new QueueTable('')

export class ClusterQueue<Data, Result> implements Public.Queue<Data, Result> {
  readonly name: string
  readonly #queues: ClusterQueues

  constructor(queues: ClusterQueues, name: string) {
    this.#queues = queues
    this.name = checkName('the name of the queue', name)
  }

  get counts(): Readonly<Record<Public.JobState, number>> {
    return { ...this.#table.counts }
  }

  async add(
    data: Data,
    options: Public.AddOptions = NO_OPTIONS,
    ...more: readonly unknown[]
  ): Promise<Public.AddedJob<Result>> {
    const { id, number, isNew } = (await this.#propose(addCommandOf(this.name, data, options, more[0]))) as Added
    return this.#queues.addedOf({ queue: this.name, id, number }, isNew) as Public.AddedJob<Result>
  }

  addMany(jobs: Iterable<{ readonly data: unknown }>): Promise<readonly Public.AddedJob<Result>[]> {
    return this.#inContext('addMany', addMany(this.#queues, this.name, jobs) as Promise<Public.AddedJob<Result>[]>)
  }

  work(run: Public.RunJob<Data, Result> | URL, options: Public.WorkOptions = {}): Public.Worker {
    return this.#queues.work(this.name, run as Public.RunJob<unknown, unknown> | URL, options)
  }

  get(id: string): Public.JobInfo<Data, Result> | undefined {
    const job = this.#table.jobs.get(id)
    return job === undefined || job.eviction === 'idOnly' ? undefined : this.#infoOf(job)
  }

  list(state: Public.JobState, options: Public.ListOptions): Public.JobPage<Data, Result>
  list(state: Public.JobState, limit?: number): readonly Public.JobInfo<Data, Result>[]
  list(
    state: Public.JobState,
    limit: number | Public.ListOptions = Number.MAX_SAFE_INTEGER,
  ): Public.JobPage<Data, Result> | readonly Public.JobInfo<Data, Result>[] {
    const states = Object.keys(EMPTY.counts)
    if (!states.includes(state)) refuse(`list is given ${show(state)}: use ${oneOf(states)}`)
    const { queues } = this.#queues.link.engine.state.parts
    if (typeof limit === 'object' && limit !== null) {
      const { jobs, next } = pageOf(queues.indexOf(this.#table, state), limit)
      return { jobs: jobs.map((job) => this.#infoOf(job)), next }
    }
    checkCount('the limit of list', limit, 0)
    return infosOf(oldestOf(queues, { table: this.#table, state, limit }), (job) => this.#infoOf(job))
  }

  async cancel(id: string): Promise<boolean> {
    return await this.#isYes({ type: 'cancel', queue: this.name, id: checkName('the id of the job', id) })
  }

  async remove(id: string): Promise<boolean> {
    return await this.#isYes({ type: 'remove', queue: this.name, id: checkName('the id of the job', id) })
  }

  async retry(id: string): Promise<boolean> {
    return await this.#isYes({ type: 'retry', queue: this.name, id: checkName('the id of the job', id) })
  }

  async retryFailed(...given: readonly unknown[]): Promise<number> {
    if (given.length > 0) {
      refuse('retryFailed takes no arguments and retries all failed jobs: for one job, use retry(id)')
    }
    return await this.#inContext('retryFailed', retryFailed(this.#queues.link, this.name))
  }

  async deleteFailed(...given: readonly unknown[]): Promise<number> {
    // Refuse arguments, because a caller who passes an id or a filter doesn't expect every failed job to be deleted.
    if (given.length > 0) refuse('deleteFailed takes no arguments and deletes all failed jobs of the queue')
    return await this.#inContext('deleteFailed', deleteFailed(this.#queues.link, this.name))
  }

  async schedule(name: string, rule: Public.ScheduleRule, data: Data, options: Public.JobOptions = {}): Promise<void> {
    if (checkName('the name of the schedule', name).length > SCHEDULE_NAME_LENGTH) {
      refuse(`the name of the schedule has ${name.length} characters: use up to ${SCHEDULE_NAME_LENGTH}`)
    }
    const everyMs = intervalOf(rule)
    const template = templateOf(this.name, data, options)
    const declare = () => this.#propose({ type: 'schedule', queue: this.name, name, everyMs, ...template })
    if (everyMs !== undefined || !('next' in rule)) {
      await declare()
      return
    }
    const next = inCurrentContext((after: Date) => rule.next(after))
    checkRule(next, Math.floor(this.#queues.link.engine.clock.wallTime()))
    await this.#queues.rules.register({ queue: this.name, name }, next, declare)
  }

  async unschedule(name: string): Promise<boolean> {
    const queue = this.name
    return await this.#isYes({ type: 'unschedule', queue, name: checkName('the name of the schedule', name) })
  }

  async pause(): Promise<void> {
    await this.#propose({ type: 'pause', queue: this.name, isPaused: true })
  }

  async resume(): Promise<void> {
    await this.#propose({ type: 'pause', queue: this.name, isPaused: false })
  }

  watch(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncIterable<Public.JobInfo<Data, Result>> {
    if (typeof options === 'function') refuse('watch takes no function: write for await (const job of queue.watch()) …')
    if (options instanceof AbortSignal) refuse('watch takes options, not a signal: write watch({ signal })')
    checkGivenKeys(options, ['signal'], 'option of watch')
    const { signal } = options
    if (signal !== undefined) checkMethods('signal', signal, ['addEventListener', 'removeEventListener'])
    return this.#queues.events.watch(this.name, signal) as AsyncIterable<Public.JobInfo<Data, Result>>
  }

  get #table(): QueueTable {
    return this.#queues.link.engine.state.parts.queues.table(this.name) ?? EMPTY
  }

  #infoOf(job: Job): Public.JobInfo<Data, Result> {
    return this.#queues.events.infoOf(job) as Public.JobInfo<Data, Result>
  }

  async #isYes(command: QueueCommand): Promise<boolean> {
    return (await this.#propose(command)).type === 'yes'
  }

  #inContext<Value>(call: string, work: Promise<Value>): Promise<Value> {
    return work.catch((error: unknown) => {
      throw withCallContext(`queue '${this.name}': ${call}`, error)
    })
  }

  async #propose(command: QueueCommand): Promise<QueueAnswer> {
    try {
      const answer = await this.#queues.link.propose('queues', command)
      if (answer.type === 'full') throw fullError(answer.limit, this.#queues.link.engine.state)
      return answer
    } catch (error) {
      throw withCallContext(`queue '${this.name}': ${command.type}`, error)
    }
  }
}
