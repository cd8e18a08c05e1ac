// The BullMQ backend for a cluster. This class adds the write operations of producers and dashboards to the worker
// operations (`Runs`) and the reads (`Getters`).
import type {
  IQueueBackend,
  JobJson,
  JobProgress,
  JobsOptions,
  MinimalJob,
  ParentKeyOpts,
  RepeatableOptions,
  RetryOptions,
} from 'bullmq'
import { LocalCluster } from '../cluster/local-cluster.js'
import { withCallContext } from '../cluster/engine/call-errors.js'
import { checkName } from '../cluster/engine/check-name.js'
import { type AddedId, type EndStage, isRefused, type NewJob, type Refused } from '../cluster/state/bullmq/commands.js'
import type { BullJob } from '../cluster/state/bullmq/job.js'
import { BULL_LIMITS } from '../cluster/state/bullmq/limits.js'
import type { Cluster } from '../cluster/types.js'
import { isRaftError } from '../base/errors.js'
import { BoundedMap } from '../base/bounded-map.js'
import { TimeSlices } from '../node/platform/time-slices.js'
import { refuse, show } from '../base/option-checks.js'
import { buildWide } from '../base/process-wide.js'
import { jobsToClean } from './cleaning.js'
import { type BackendOptions, textsOf } from './connection.js'
import { accepted, errorOf } from './errors.js'
import { stageOf } from './getters.js'
import { newJobOf, priorityOf, templateOf, textOf, clampInteger } from './job-json.js'
import { addLargeFlow, canStage, mustStage } from './large-flow.js'
import { Link } from './link.js'
import { Runs } from './runs.js'

/**
 * Maximum characters of job data per log entry, unless a single job is larger. A character can take 3 bytes of the 1
 * MiB command limit.
 */
const BATCH_SIZE = 300_000
/** Per-job overhead in a command, excluding the job's strings. */
const JOB_SIZE = 100
/** The number of queues for which a FlowProducer keeps a backend. */
const MAX_FLOW_QUEUES = 100

const links = buildWide('bullmq-links', () => new WeakMap<object, Link>())

/**
 * Lets BullMQ 6 keep its queues in the cluster, instead of Redis. Pass the result to `setDefaultBackendFactory` before
 * the first Queue, Worker, QueueEvents or FlowProducer is created. Their `connection` option is then ignored. Closing
 * them leaves the cluster open, and closing the cluster gives the jobs running here five seconds to finish.
 *
 * The first use activates a newer version of the cluster's state, after which no release that lacks it can be a
 * member. Besides BullMQ's own errors, calls reject with a RaftError: RAFT_OVERLOADED when the queues are full,
 * RAFT_TOO_LARGE for a job that doesn't fit one command or a flow of over 25,000 jobs, RAFT_TIMEOUT or
 * RAFT_NO_LEADER without a majority, and RAFT_VERSION while a member is too old or if BullMQ is too new.
 * @throws RaftError RAFT_INVALID_OPTION: `cluster` isn't the result of `openCluster`, or options are passed
 * @example
 * import { Queue, QueueEvents, setDefaultBackendFactory, Worker } from 'bullmq'
 * import { MemoryNetwork, memoryStorage } from 'helios-raft'
 * import { bullmqBackend } from 'helios-raft/bullmq'
 * import { openCluster } from 'helios-raft/cluster'
 *
 * const transport = new MemoryNetwork().transport('a')
 * const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport })
 * setDefaultBackendFactory(bullmqBackend(cluster))
 *
 * const worker = new Worker('sums', async (job) => job.data.a + job.data.b, { connection: {} })
 * const events = new QueueEvents('sums')
 * const job = await new Queue('sums').add('sum', { a: 1, b: 2 })
 * console.log(await job.waitUntilFinished(events)) // 3
 * await Promise.all([worker.close(), events.close()])
 */
export function bullmqBackend(
  cluster: Cluster,
): (name: string, options: object, kind?: { readonly withBlockingConnection?: boolean }) => IQueueBackend
export function bullmqBackend(cluster: Cluster, extra?: unknown): ReturnType<typeof bullmqBackend> {
  // Ignore a number: `clusters.map(bullmqBackend)` passes the array index as the second argument.
  if (extra !== undefined && typeof extra !== 'number') {
    refuse(
      `bullmqBackend takes no options, but got ${show(extra)}: pass options such as prefix to each Queue and Worker`,
    )
  }
  const engine = LocalCluster.engineOf(cluster, 'bullmqBackend')
  const link = links.getOrInsertComputed(engine, () => {
    const created = new Link(engine)
    LocalCluster.beforeClose(cluster, () => created.drain())
    return created
  })
  return (name, options, kind) => new Backend(link, name, options as BackendOptions, kind?.withBlockingConnection)
}

interface Entry {
  readonly job: JobJson
  readonly jobId: string
  readonly parentKeyOpts?: ParentKeyOpts | undefined
}

interface FlowEntry extends Omit<Entry, 'job'> {
  readonly jobData: JobJson
  readonly prefix: string
  readonly queueName: string
}

class Backend extends Runs implements IQueueBackend {
  #others: BoundedMap<string, Backend> | null = null

  /** Reuses backends, because a FlowProducer calls this for every job of a flow, in one turn of the event loop. */
  forQueue(name: string, prefix = this.prefix): IQueueBackend {
    const others = (this.#others ??= new BoundedMap(MAX_FLOW_QUEUES))
    const key = JSON.stringify([prefix, name])
    const known = others.get(key)
    if (known !== undefined && known.closing === undefined) return known
    const backend = new Backend(this.link, name, { ...this.options, prefix })
    others.set(key, backend)
    return backend
  }

  async addJob(job: JobJson, jobId: string, parentKeyOpts?: ParentKeyOpts): Promise<string> {
    const jobs = [newJobOf(this.qualifiedName, job, jobId, parentKeyOpts)]
    const [id = ''] = idsOf(jobs, await this.ask({ type: 'add', jobs }))
    return accepted(id, { call: 'addJob', parentKey: job.parentKey, link: this.link })
  }

  /**
   * Adds the jobs. A large batch is split across several log entries, just as it takes several commands in Redis.
   * `onJobAdded` is called for each stored job, even if the call rejects.
   */
  async addJobs(entries: readonly Entry[], onJobAdded?: (index: number, id: string) => void): Promise<string[]> {
    const jobs = entries.map(({ job, jobId, parentKeyOpts }) => newJobOf(this.qualifiedName, job, jobId, parentKeyOpts))
    const ids: (string | Refused)[] = []
    const sizeOf = ({ queue, name, data, opts }: NewJob): number =>
      JOB_SIZE + queue.length + name.length + data.length + 2 * opts.length
    for (const batch of batchesOf(jobs, sizeOf)) {
      const added = await this.#add(batch).catch((error: unknown) => {
        throw ids.length === 0
          ? error
          : withCallContext(`addBulk, after the first ${ids.length} of ${jobs.length} jobs,`, error)
      })
      for (const id of added) {
        if (!isRefused(id)) onJobAdded?.(ids.length, id)
        ids.push(id)
      }
    }
    return ids.map((id, at) => accepted(id, { call: 'addJob', parentKey: entries[at]?.job.parentKey, link: this.link }))
  }

  /** Adds all jobs of a flow (a tree of parent and child jobs) atomically. */
  async addFlow(entries: readonly FlowEntry[]): Promise<[Error | null, string | number][]> {
    const jobs: NewJob[] = []
    const slices = new TimeSlices(this.link.engine.clock)
    // A small flow is proposed without yielding, so that later calls don't overtake it.
    const isLarge = entries.length > BULL_LIMITS.atOnce
    // BullMQ has just spent this turn of the event loop on building the entries.
    if (isLarge) await slices.next()
    for (const { prefix, queueName, jobData, jobId, parentKeyOpts } of entries) {
      const queue = checkName('the name of the queue with its prefix', `${prefix}:${queueName}`)
      jobs.push(newJobOf(queue, jobData, jobId, parentKeyOpts))
      if (isLarge && slices.isOver()) await slices.next()
    }
    const addInParts = async (): Promise<readonly (string | Refused)[]> =>
      idsOf(jobs, accepted(await addLargeFlow(this.link, this.qualifiedName, jobs), { call: 'add', link: this.link }))
    const ids = await (mustStage(this.link, jobs)
      ? addInParts()
      : this.#add(jobs).catch((error: unknown) => {
          if (!isRaftError(error, 'RAFT_TOO_LARGE') || !canStage(jobs)) throw error
          return addInParts()
        }))
    return ids.map((id) => {
      if (!isRefused(id)) return [null, id]
      const error = errorOf(id.refused, { call: 'addJob', link: this.link })
      return typeof error.code === 'number' ? [null, error.code] : [error, 0]
    })
  }

  async addJobScheduler(
    id: string,
    dueAt: number,
    data: string,
    template: JobsOptions,
    rule: RepeatableOptions,
    opts: JobsOptions,
  ): Promise<[string, number]> {
    const { tz, limit, pattern, startDate, endDate, every } = rule
    if (every && clampInteger(every) === 0) refuse(`every is ${show(every)}: use a number of ms from 1`)
    const kept = JSON.stringify(template)
    const shown = Object.entries({ tz, limit, pattern, startDate, endDate, every, opts: kept === '{}' ? null : kept })
    const request = {
      type: 'schedule' as const,
      id: checkName('the id of the job scheduler', String(id)),
      ...templateOf(opts),
      name: textOf(rule.name),
      data,
      everyMs: clampInteger(every),
      dueAt: clampInteger(dueAt),
      offsetMs: clampInteger(rule.offset),
      startAt: clampInteger(startDate),
      shown: JSON.stringify(
        Object.fromEntries(
          shown.flatMap(([name, value]) => (value === null || value === undefined ? [] : [[name, String(value)]])),
        ),
      ),
    }
    return [...(await this.ask(request, { call: 'addJobScheduler' }))]
  }

  /**
   * Schedules a job scheduler's next job. Retried until it succeeds, because the scheduler would stop without that job.
   */
  async updateJobSchedulerNextMillis(
    id: string,
    dueAt: number,
    _data: string,
    opts: JobsOptions,
    after = '',
  ): Promise<string | null> {
    const request = { type: 'repeat', id: textOf(id), after, dueAt: clampInteger(dueAt), ...templateOf(opts) } as const
    const incarnation = this.table.jobs.get(after)?.run?.process
    const pending =
      incarnation === undefined
        ? this.ask(request)
        : this.link.proposeUntilApplied(incarnation, this.qualifiedName, request)
    const outcome = await this.unlessCutOff(pending)
    return typeof outcome === 'string' ? outcome : null
  }

  async removeJobScheduler(id: string): Promise<number> {
    return 1 - (await this.ask({ type: 'unschedule', id: String(id) }))
  }

  async updateData(job: MinimalJob, data: unknown): Promise<void> {
    await this.ask({ type: 'data', id: String(job.id), value: JSON.stringify(data) ?? '{}' }, { call: 'updateData' })
  }

  async updateProgress(id: string, progress: JobProgress): Promise<void> {
    const value = JSON.stringify(progress) ?? '0'
    await this.ask({ type: 'progress', id: String(id), value }, { call: 'updateProgress' })
  }

  addLog(id: string, row: string, keep?: number): Promise<number> {
    const request = { type: 'log', id: String(id), row: textOf(row, BULL_LIMITS.logSize) } as const
    if (String(row).length > BULL_LIMITS.logSize) {
      const text = `A row of a job's log was truncated to ${BULL_LIMITS.logSize} characters`
      this.link.warn({ queue: this.qualifiedName, id: request.id }, text)
    }
    return this.ask({ ...request, keep: clampInteger(keep) || Number.MAX_SAFE_INTEGER }, { call: 'addLog' })
  }

  async clearLogs(id: string, keep?: number): Promise<void> {
    await this.link.ask(this.qualifiedName, { type: 'log', id: String(id), keep: clampInteger(keep) })
  }

  async changeDelay(id: string, delay: number): Promise<void> {
    await this.ask(
      { type: 'postpone', id: String(id), delay: clampInteger(delay) },
      { call: 'changeDelay', stage: 'delayed' },
    )
  }

  async changePriority(id: string, priority = 0, isLifo = false): Promise<void> {
    const request = {
      type: 'prioritize',
      id: String(id),
      priority: priorityOf(priority),
      isLifo: Boolean(isLifo),
    } as const
    await this.ask(request, { call: 'changePriority' })
  }

  async promote(id: string): Promise<void> {
    const request = {
      type: 'revive',
      id: String(id),
      stage: 'delayed',
      resetsMade: false,
      resetsStarted: false,
    } as const
    const outcome = await this.link.ask(this.qualifiedName, request)
    // BullMQ reports the same error for a job that no longer exists.
    if (isRefused(outcome)) throw errorOf('otherStage', { id, call: 'promote', stage: 'delayed' })
  }

  async retryFinishedJob(job: MinimalJob, stage: EndStage, options: RetryOptions = {}): Promise<void> {
    const resets = {
      resetsMade: Boolean(options.resetAttemptsMade),
      resetsStarted: Boolean(options.resetAttemptsStarted),
    }
    await this.ask(
      { type: 'revive', id: String(job.id), stage: checkEndStage(stage), ...resets },
      { call: 'reprocessJob', stage },
    )
  }

  /** Ignores `count`: in BullMQ it is only a batch size, and each batch would cost a log entry. */
  async retryFinishedJobs(stage: EndStage = 'failed', _count?: number, until = Date.now()): Promise<number> {
    return this.ask({ type: 'reviveAll', stage: checkEndStage(stage), until: clampInteger(until) })
  }

  promoteJobs(): Promise<number> {
    return this.ask({ type: 'reviveAll', stage: 'delayed', until: Number.MAX_SAFE_INTEGER })
  }

  remove(id: string, withChildren: boolean): Promise<number> {
    return this.ask({ type: 'remove', id: String(id), withChildren: Boolean(withChildren) }, { call: 'removeJob' })
  }

  async removeUnprocessedChildren(id: string): Promise<void> {
    await this.ask({ type: 'prune', id: String(id) })
  }

  async removeChildDependency(id: string, parentKey: string): Promise<boolean> {
    return (await this.ask({ type: 'detach', id: String(id) }, { call: 'removeChildDependency', parentKey })) === 1
  }

  async drain(withDelayed: boolean): Promise<void> {
    await this.link.sync()
    const { wait, prioritized, delayed } = this.table.stages
    // Remove the jobs in the same order as Redis, because the order of removal decides the order in which parent jobs
    // in other queues start.
    const others = (withDelayed ? [delayed, prioritized] : [prioritized]).flatMap((jobs) => jobs.slice(0, jobs.size))
    await this.#drop([...wait.slice(0, wait.size).reverse(), ...others])
  }

  async cleanJobsByState(state: string, until: number, limit = 0): Promise<string[]> {
    await this.link.sync()
    const stage = stageOf(state)
    const old = stage === undefined ? [] : await jobsToClean(this.link.engine, this.table, { stage, until, limit })
    const ids = await this.#drop(old)
    await this.publishEvent({ event: 'cleaned', count: ids.length })
    return ids
  }

  obliterate({ force }: { force: boolean }): Promise<number> {
    return this.ask({ type: 'obliterate', isForced: Boolean(force) })
  }

  async pause(isPaused: boolean): Promise<void> {
    await this.ask({ type: 'pause', isPaused })
  }

  setQueueMeta(values: Record<string, string | number>): Promise<number> {
    this.link.version = /^bullmq:(.+)/.exec(String(values['version']))?.[1] ?? this.link.version
    return this.ask({ type: 'meta', set: textsOf(values), unset: [] })
  }

  removeQueueMetaFields(fields: string[]): Promise<number> {
    return this.ask({ type: 'meta', set: [], unset: fields })
  }

  async setRateLimit(forMs: number): Promise<void> {
    await this.ask({ type: 'limit', forMs: clampInteger(Math.ceil(forMs)) })
  }

  removeRateLimitKey(): Promise<number> {
    return this.ask({ type: 'limit', forMs: 0 })
  }

  removeDeduplicationKey(key: string, id: string): Promise<number> {
    return this.ask({ type: 'free', key: String(key), id: String(id) })
  }

  deleteDeduplicationKey(key: string): Promise<number> {
    return this.ask({ type: 'free', key: String(key) })
  }

  /**
   * No-op: in this backend every job is always listed under a state (waiting, active and so on), so none can be
   * orphaned.
   */
  async removeOrphanedJobs(): Promise<number> {
    return 0
  }

  /** No-op: only older BullMQ releases wrote a priority key. */
  async removeDeprecatedPriorityKey(): Promise<number> {
    return 0
  }

  async #add(jobs: readonly NewJob[]): Promise<readonly (string | Refused)[]> {
    return idsOf(jobs, await this.ask({ type: 'add', jobs }))
  }

  /**
   * Removes the given jobs. The caller selects them locally, so that applying the entry needs no search. Resolves with
   * the ids of the removed jobs; a job that moved in the meantime is kept.
   */
  async #drop(jobs: readonly BullJob[]): Promise<string[]> {
    const dropped: string[] = []
    for (const batch of batchesOf(jobs, ({ id }) => id.length)) {
      const ids = batch.map(({ id }) => id)
      const kept = new Set(await this.ask({ type: 'drop', ids, places: batch.map(({ place }) => place) }))
      dropped.push(...ids.filter((_, at) => !kept.has(at)))
    }
    return dropped
  }
}

/**
 * Returns the id of each added job. The state's result omits ids that the caller chose, so those are taken from `jobs`.
 */
function idsOf(jobs: readonly NewJob[], added: readonly AddedId[]): readonly (string | Refused)[] {
  return added.map((id, at) => id ?? jobs[at]?.id ?? '')
}

function* batchesOf<Item>(items: readonly Item[], sizeOf: (item: Item) => number): Generator<readonly Item[]> {
  let batch = [] as Item[]
  let size = 0
  for (const item of items) {
    size += sizeOf(item)
    if (batch.length === BULL_LIMITS.atOnce || (batch.length > 0 && size > BATCH_SIZE)) {
      yield batch
      batch = []
      size = sizeOf(item)
    }
    batch.push(item)
  }
  if (batch.length > 0) yield batch
}

function checkEndStage(stage: EndStage): EndStage {
  if (stage === 'completed' || stage === 'failed') return stage
  return refuse(`the state of the jobs to retry is ${show(stage)}: use 'failed' or 'completed'`)
}
