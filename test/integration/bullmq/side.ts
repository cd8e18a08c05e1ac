// One side of the differential test: BullMQ's objects on either Redis or the cluster, and everything that an
// application can read from them.
import { createRedisBackend, FlowProducer, type Job, Queue, Worker, type WorkerOptions } from 'bullmq'

export const QUEUES = ['p', 'q'] as const
export const STATES = [
  'waiting',
  'prioritized',
  'delayed',
  'waiting-children',
  'active',
  'completed',
  'failed',
] as const
export const KEYS = ['k', 'l'] as const
/**
 * Every TTL and delay in the test is a multiple of this, so that nothing expires: the test can't control Redis's clock.
 */
export const LONG_MS = 360_000_000

export type QueueName = (typeof QUEUES)[number]
/**
 * The observable state of the queues, by path. For queue `p`, `p.waiting` holds the ids of its waiting jobs,
 * `p:a.priority` a field of its job `a`, and `p.events` its events since the previous view. `answer` holds the result
 * of the last call.
 */
export type View = Readonly<Record<string, any>>

export class Side {
  readonly queues: Record<QueueName, Queue>
  readonly workers: Record<QueueName, Worker>
  readonly flows: FlowProducer
  /** The ids of jobs that were used as parents. Children are read only for these jobs. */
  readonly parents = new Set<string>()
  readonly #isRedis: boolean
  readonly #lastEvents = { p: '0-0', q: '0-0' }

  constructor(factory: any, options: Pick<WorkerOptions, 'connection' | 'prefix' | 'limiter'>) {
    const { limiter: _, ...common } = options
    const manual = { ...options, autorun: false, lockDuration: LONG_MS, skipStalledCheck: true }
    this.queues = { p: new Queue('p', common, factory), q: new Queue('q', common, factory) }
    this.workers = { p: new Worker('p', null, manual, factory), q: new Worker('q', null, manual, factory) }
    this.#isRedis = factory === createRedisBackend
    this.flows = new FlowProducer(common, factory)
  }

  async ready(): Promise<void> {
    const all = [...Object.values(this.queues), ...Object.values(this.workers), this.flows]
    await Promise.all(all.map((each) => each.waitUntilReady()))
  }

  async close(): Promise<void> {
    await Promise.all(QUEUES.flatMap((name) => [this.workers[name].close(true), this.queues[name].close()]))
    await this.flows.close()
  }

  /**
   * Promotes all delayed jobs. Unlike the cluster, Redis leaves their `delay` field set, so this method clears the
   * field on Redis to keep both sides comparable.
   */
  async promoteJobs(name: QueueName): Promise<void> {
    const queue = this.queues[name]
    const ids = await queue.getRanges(['delayed'], 0, -1)
    await queue.promoteJobs()
    const client = this.#isRedis ? await (queue.getBackend() as any).client : null
    for (const id of ids) await client?.hset(queue.toKey(id), { delay: 0 })
  }

  async view(): Promise<View> {
    return Object.fromEntries((await Promise.all(QUEUES.map((name) => this.#entriesOf(name)))).flat())
  }

  async #entriesOf(name: QueueName): Promise<[string, unknown][]> {
    const queue = this.queues[name]
    const [lists, keys, schedulers, limitedMs, events] = await Promise.all([
      Promise.all(STATES.map((state) => queue.getRanges([state], 0, -1, true))),
      Promise.all(KEYS.map((key) => queue.getDeduplicationJobId(key))),
      queue.getJobSchedulers(),
      queue.getRateLimitTtl(),
      this.#eventsOf(name),
    ])
    const jobs = await Promise.all(
      lists.flat().map(async (id) => [id, await fieldsOf(await queue.getJob(id), this.parents.has(id))] as const),
    )
    const own = { keys, schedulers, events, limitedFor: Math.round(Math.max(0, limitedMs) / LONG_MS) }
    const states = STATES.map(
      (state, at) => [state, state === 'waiting-children' ? lists[at]!.sort() : lists[at]] as const,
    )
    return [
      ...[...states, ...Object.entries(own)].map(([key, value]) => [`${name}.${key}`, value]),
      ...jobs.flatMap(([id, fields]) => Object.entries(fields).map(([key, value]) => [`${name}:${id}.${key}`, value])),
    ].map(([path, value]) => [path as string, normalized(value)])
  }

  /**
   * Returns the queue's new events. Publishes an end marker first, because a read from Redis would block if there were
   * no events.
   */
  async #eventsOf(name: QueueName): Promise<string[]> {
    const backend = this.queues[name].getBackend() as any
    const last = await backend.publishEvent({ event: 'viewed' }, 10_000)
    const events: string[] = []
    while (this.#lastEvents[name] !== last) {
      const read: [string, [string, string[]][]][] = await backend.readEvents(this.#lastEvents[name], 1)
      for (const [id, fields] of read[0]![1]) {
        this.#lastEvents[name] = id
        if (id !== last) events.push(fields.join(' '))
      }
    }
    // Sort the events, because their order within one call may differ between Redis and the cluster.
    return events.sort()
  }
}

async function fieldsOf(job: Job | undefined, isParent: boolean): Promise<object> {
  if (job === undefined) return { isMissing: true }
  // Read logs only for jobs with progress, because the test always writes both together.
  const [children, logs]: [{ unprocessed?: string[]; failed?: string[] }, unknown] = await Promise.all([
    isParent ? job.getDependencies() : {},
    job.progress && (job as any).queue.getJobLogs(job.id),
  ])
  children.unprocessed?.sort()
  children.failed?.sort()
  const { stacktrace, ...fields } = job.toJSON()
  return { ...fields, traces: stacktrace?.length, children, logs }
}

/** Normalizes a value for comparison: sorts the keys of objects, and treats null as absent. */
export function normalized(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normalized)
  if (typeof value !== 'object' || value === null) return value ?? undefined
  const entries = Object.entries(value).filter(([, each]) => each !== undefined && each !== null)
  entries.sort(([one], [other]) => (one < other ? -1 : 1))
  return Object.fromEntries(entries.map(([key, each]) => [key, normalized(each)]))
}
