// Generates random BullMQ calls. A call is plain data plus a function, so that Redis and the cluster get identical
// arguments.
import type { FlowJob, Job } from 'bullmq'
import type { SeededRandom } from '../../support/seeded-random.js'
import { KEYS, LONG_MS, type QueueName, QUEUES, type Side, STATES, type View } from './side.js'

export interface Call {
  readonly name: string
  readonly queue: QueueName
  readonly args: any
  readonly run: (side: Side) => Promise<unknown>
}

/** The job ids to choose from. There are few, so that calls often reuse an id. */
const IDS = [...'abcdefghijkl']
const HOUR_MS = 3_600_000
const TOKEN = 'token'
const ON_FAILURE = [
  'failParentOnFailure',
  'continueParentOnFailure',
  'ignoreDependencyOnFailure',
  'removeDependencyOnFailure',
]
const WEIGHTS: Record<string, number> = {
  add: 3,
  deduplicate: 4,
  flow: 3,
  child: 2,
  take: 14,
  complete: 6,
  fail: 7,
  retry: 2,
  schedule: 3,
}

type Kind = readonly [draw: () => unknown, run: (side: Side, args: any) => Promise<unknown>]

/** Returns a random BullMQ call. @param view - the state of Redis before the call */
export function randomCall(random: SeededRandom, view: View, prefix: string): Call {
  const draw = new Draw(random, view, prefix)
  const isRunning = view[`${draw.queue}.active`].length > 0
  const kinds = { ...producerCalls(draw), ...jobCalls(draw), ...queueCalls(draw), ...(isRunning && runCalls(draw)) }
  const name = random.of(...Object.keys(kinds).flatMap((each) => Array<string>(WEIGHTS[each] ?? 1).fill(each)))
  const [drawArgs, run] = kinds[name]!
  const args = drawArgs()
  return { name, queue: draw.queue, args, run: (side) => run(side, structuredClone(args)) }
}

class Draw {
  readonly random: SeededRandom
  readonly queue: QueueName
  readonly prefix: string
  readonly #view: View
  #newIds = 0

  constructor(random: SeededRandom, view: View, prefix: string) {
    this.random = random
    this.queue = random.of(...QUEUES)
    this.prefix = prefix
    this.#view = view
  }

  /** Returns the id of a job in one of the states, if there is one. */
  idIn(...states: readonly string[]): string {
    return this.random.of(...states.flatMap((state) => this.#view[`${this.queue}.${state}`])) ?? this.random.of(...IDS)
  }

  newId(): string {
    return this.random.oneIn(4) ? this.random.of(...IDS) : `j${Date.now() % 1e6}x${this.#newIds++}`
  }

  /** Returns `fields` with a probability of one in `count`, and otherwise an empty object. */
  maybe<Fields extends object>(count: number, fields: Fields): Partial<Fields> {
    return this.random.oneIn(count) ? fields : {}
  }

  options(): Record<string, unknown> {
    const { random } = this
    const keep = () => random.of<unknown>(true, 1, { count: 2 }, { age: 1 }, { age: 1, count: 3 }, { age: 1, limit: 1 })
    return {
      ...this.maybe(4, { delay: random.of(50, 5_000, HOUR_MS) }),
      ...this.maybe(4, { priority: random.of(1, 2) }),
      ...this.maybe(6, { lifo: true }),
      ...this.maybe(4, { attempts: 2, backoff: random.of(0, 100) }),
      ...this.maybe(2, { removeOnComplete: keep() }),
      ...this.maybe(2, { removeOnFail: keep() }),
    }
  }

  childOptions(): Record<string, unknown> {
    return { ...this.options(), ...this.maybe(2, { [this.random.of(...ON_FAILURE)]: true }), jobId: this.newId() }
  }

  flow(depth: number, opts: object = { ...this.options(), jobId: this.newId() }): FlowJob {
    const { random, queue } = this
    const child = () => this.flow(depth - 1 - random.below(2), this.childOptions())
    const children = depth > 0 && { children: Array.from({ length: 1 + random.below(2) }, child) }
    return { name: 'n', queueName: random.of(queue, queue, ...QUEUES), data: {}, opts, ...children }
  }

  /** Returns a generator of calls that act on a job in one of the given states. */
  onJob(states: readonly string[], act: (job: Job, args: any) => Promise<unknown>, more = (): object => ({})): Kind {
    const run = async (side: Side, { id, ...args }: any) => {
      const job = await side.queues[this.queue].getJob(id)
      return job === undefined ? 'no job' : act(job, args)
    }
    return [() => ({ id: this.idIn(...states), ...more() }), run]
  }
}

function producerCalls(draw: Draw): Record<string, Kind> {
  const { random, queue } = draw
  const add = async (side: Side, { to = queue, ...opts }: any) =>
    (await side.queues[to as QueueName].add('n', { at: Date.now() }, opts)).id
  const deduplication = () => ({
    id: random.of(...KEYS),
    ...draw.maybe(2, { ttl: LONG_MS }),
    ...draw.maybe(3, { extend: true }),
    ...draw.maybe(3, { replace: true }),
    ...draw.maybe(3, { keepLastIfActive: true }),
    ...draw.maybe(4, { reschedule: true }),
  })
  const child = () => {
    const opts = draw.childOptions()
    const id = draw.idIn('active', 'waiting-children')
    const parent = { id, queue: `${draw.prefix}:${queue}` }
    return { ...opts, ...(opts['jobId'] === id && { jobId: `${id}z` }), parent, to: random.of(...QUEUES) }
  }
  const schedule = () => {
    const { delay: _, ...opts } = draw.options()
    const rule = random.of<object>(
      { every: 100 },
      { every: 5_000 },
      { every: 5_000, offset: 300 },
      { every: 5_000, startDate: Date.now() + 900 },
      { pattern: '*/2 * * * * *' },
      { pattern: '*/2 * * * * *' },
      { pattern: '0 0 * * *', immediately: true },
    )
    return { rule: { ...rule, ...draw.maybe(5, { limit: 2 }) }, opts }
  }
  return {
    add: [() => ({ ...draw.options(), ...draw.maybe(2, { jobId: draw.newId() }) }), add],
    deduplicate: [
      () => ({ ...draw.options(), deduplication: deduplication(), ...draw.maybe(4, { jobId: draw.newId() }) }),
      add,
    ],
    child: [child, (side, opts) => (side.parents.add(opts.parent.id), add(side, opts))],
    flow: [() => draw.flow(1 + random.below(2)), addFlow],
    schedule: [
      schedule,
      async (side, { rule, opts }) =>
        (await side.queues[queue].upsertJobScheduler('s', rule, { data: { s: 1 }, opts }))?.id,
    ],
    unschedule: [() => null, (side) => side.queues[queue].removeJobScheduler('s')],
    take: [
      () => null,
      // Clear the worker's local rate limit, or it would sleep without asking the backend.
      async (side) =>
        (await Object.assign(side.workers[queue] as any, { limitUntil: 0 }).getNextJob(TOKEN, { block: false }))?.id,
    ],
  }
}

async function addFlow(side: Side, flow: FlowJob): Promise<unknown> {
  const nodes = [flow]
  for (const { opts, children } of nodes) {
    if (children !== undefined) side.parents.add(opts!.jobId!)
    nodes.push(...((children ?? []) as FlowJob[]))
  }
  return (await side.flows.add(flow)).job.id
}

function runCalls(draw: Draw): Record<string, Kind> {
  const onRun = (act: (job: Job) => Promise<unknown>): Kind =>
    draw.onJob(['active'], (job) => act(job).then(() => 'ok'))
  return {
    complete: onRun((job) => job.moveToCompleted(7, TOKEN, false)),
    fail: onRun((job) => job.moveToFailed(new Error('no'), TOKEN, false)),
    toDelayed: onRun((job) => job.moveToDelayed(Date.now() + 40, TOKEN)),
    toWait: onRun((job) => job.moveToWait(TOKEN)),
    toChildren: draw.onJob(['active'], (job) => job.moveToWaitingChildren(TOKEN)),
  }
}

function jobCalls(draw: Draw): Record<string, Kind> {
  const { random, queue } = draw
  const retry = (state: 'failed' | 'completed'): Kind =>
    draw.onJob(
      [state],
      (job, options) => job.retry(state, options),
      () => ({ resetAttemptsMade: random.flag }),
    )
  return {
    remove: [
      () => ({ id: draw.idIn(...STATES), removeChildren: random.flag }),
      (side, { id, ...options }) => side.queues[queue].remove(id, options),
    ],
    prune: draw.onJob(STATES, (job) => job.removeUnprocessedChildren()),
    detach: draw.onJob(STATES, (job) => job.removeChildDependency()),
    retry: retry('failed'),
    repeat: retry('completed'),
    promote: draw.onJob(['delayed'], (job) => job.promote()),
    changeDelay: draw.onJob(
      ['delayed'],
      (job, { ms }) => job.changeDelay(ms),
      () => ({ ms: random.of(0, 30, HOUR_MS) }),
    ),
    changePriority: draw.onJob(
      STATES,
      (job, to) => job.changePriority(to),
      () => ({ priority: random.of(0, 1, 3), lifo: random.flag }),
    ),
    update: draw.onJob(STATES, async (job) => [
      await job.updateProgress({ a: 1 }),
      await job.log('r'),
      await job.updateData({ y: 2 }),
    ]),
  }
}

function queueCalls({ random, queue }: Draw): Record<string, Kind> {
  const of = (side: Side) => side.queues[queue]
  const cleaned = ['completed', 'failed', 'failed', 'wait', 'delayed', 'prioritized', 'active']
  return {
    retryJobs: [
      () => random.of('failed', 'completed'),
      (side, state) => of(side).retryJobs({ state, timestamp: Date.now() }),
    ],
    promoteJobs: [() => null, (side) => side.promoteJobs(queue)],
    drain: [() => random.flag, (side, withDelayed) => of(side).drain(withDelayed)],
    clean: [
      () => ({ grace: random.of(0, 100), limit: random.of(0, 0, 1), state: random.of(...cleaned) }),
      async (side, { grace, limit, state }) => (await of(side).clean(grace, limit, state)).sort(),
    ],
    pause: [() => random.oneIn(3), (side, pauses) => (pauses ? of(side).pause() : of(side).resume())],
    concurrency: [
      () => random.of(0, 1, 3),
      (side, most) => (most > 0 ? of(side).setGlobalConcurrency(most) : of(side).removeGlobalConcurrency()),
    ],
    rateLimit: [
      () => random.of(null, 0, 2, 5),
      (side, max) => (max === null ? of(side).removeGlobalRateLimit() : of(side).setGlobalRateLimit(max, 3 * LONG_MS)),
    ],
    endRateLimit: [() => null, (side) => of(side).removeRateLimitKey()],
    freeKey: [() => random.of(...KEYS), (side, key) => of(side).removeDeduplicationKey(key)],
  }
}
