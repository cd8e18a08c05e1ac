// The BullMQ producer and dashboard of one process, from its start until it stops. Both call the production backend as
// BullMQ's Queue and FlowProducer do. BullMQ's own classes can't run here, because they use real timers and random ids.
import type { bullmqBackend } from '../../../../dist/bullmq/backend.js'
import { type DataProcess, repeat } from './tasks.js'

export type BackendFactory = ReturnType<typeof bullmqBackend>
export type Backend = ReturnType<BackendFactory>
export type JobJson = Parameters<Backend['addJob']>[0]
type FlowEntry = Parameters<Backend['addFlow']>[0][number]

export const BULL_QUEUES: readonly string[] = ['renders', 'uploads']
const SCHEDULER = 'nightly'

/** The job names to draw from. The name determines whether a job succeeds, sometimes fails or always fails. */
const NAMES = ['plain', 'plain', 'plain', 'flaky', 'hopeless', 'hopeless']
const IDS = ['j1', 'j2', 'j3']
const ON_FAILURE = [{}, {}, {}, { fpof: true }, { cpof: true }, { idof: true }, { rdof: true }]

export class BullProducer {
  readonly #process: DataProcess
  readonly #backends: ReadonlyMap<string, Backend>

  constructor(process: DataProcess, factory: BackendFactory) {
    this.#process = process
    this.#backends = new Map(BULL_QUEUES.map((queue) => [queue, factory(queue, {})]))
  }

  begin(): void {
    void repeat(this.#process, { what: 'bullmq.add', perLease: 1.5 }, () => this.#produce())
    void repeat(this.#process, { what: 'bullmq.manage', perLease: 0.7 }, () => this.#manage())
  }

  /** Removes the schedulers and resumes the queues, so that they can drain. */
  async end(): Promise<void> {
    for (const backend of this.#backends.values()) {
      await backend.removeJobScheduler(SCHEDULER)
      await backend.pause(false)
    }
  }

  async release(): Promise<void> {
    for (const backend of this.#backends.values()) {
      await backend.pause(true)
      await backend.obliterate({ force: true, count: 1_000 })
    }
  }

  async #produce(): Promise<void> {
    const { random } = this.#process
    const [queue, backend] = random.pick([...this.#backends])
    if (random.chance(0.4)) return this.#addFlow(queue, backend)
    const entries = Array.from({ length: random.integer(1, 3) }, () => {
      const options = random.chance(0.15) ? { deduplication: { id: 'key', replace: random.chance(0.5) } } : {}
      const job = this.#newJob(options)
      const jobId = random.chance(0.2) ? random.pick(IDS) : ''
      if (jobId !== '') job.opts.jobId = jobId
      return { job, jobId }
    })
    for (const id of await backend.addJobs(entries)) this.#acknowledged(queue, id)
  }

  async #addFlow(queue: string, backend: Backend): Promise<void> {
    const entries = this.#flowOf(queue, null, this.#process.random.pick([1, 1, 2]))
    for (const [at, [error, id]] of (await backend.addFlow(entries)).entries()) {
      if (error === null && typeof id === 'string') this.#acknowledged(entries[at]?.queueName ?? '', id)
    }
  }

  /** Returns a random flow: a job and its descendants, with each parent listed before its children. */
  #flowOf(queueName: string, parent: JobJson['parent'] | null, depth: number): FlowEntry[] {
    const { random } = this.#process
    const jobId = `f${random.uint32().toString(36)}`
    const jobData = { ...this.#newJob({}), ...(parent && { parent }) }
    const children = Array.from({ length: depth === 0 ? 0 : random.integer(1, 2) }, (_, at) => {
      const queue = random.chance(0.75) ? queueName : random.pick(BULL_QUEUES)
      const link = { id: jobId, queueKey: `bull:${queueName}`, ...random.pick(ON_FAILURE) }
      return this.#flowOf(queue, link, at === 0 ? depth - 1 : 0)
    })
    const parentKeyOpts = { addToWaitingChildren: depth > 0 }
    return [{ prefix: 'bull', queueName, jobId, jobData, parentKeyOpts }, ...children.flat()]
  }

  #newJob(options: JobJson['opts']): JobJson {
    const { random, engine } = this.#process
    const opts = {
      attempts: random.pick([1, 1, 2]),
      priority: random.pick([0, 0, 0, 1]),
      delay: random.pick([0, 0, 0, engine.aliveMs / 2]),
      ...options,
    }
    const data = JSON.stringify('x'.repeat(random.pick([0, 20, 300])))
    return { name: random.pick(NAMES), data, opts, timestamp: Date.now() } as JobJson
  }

  #acknowledged(queue: string, id: string): void {
    this.#process.checkers.bullmq.acknowledged({ queue: `bull:${queue}`, id })
  }

  #manage(): Promise<unknown> {
    const { random, engine } = this.#process
    const [queue, backend] = random.pick([...this.#backends])
    const jobs = [...(engine.state.parts.bullmq.store.tables.get(`bull:${queue}`)?.jobs.keys() ?? [])]
    const id = random.pick([...jobs, 'none'])
    const rule = { name: 'plain', every: engine.aliveMs * random.pick([1, 1, 1, 2]) }
    const schedule = (): Promise<unknown> => backend.addJobScheduler(SCHEDULER, 0, '{}', {}, rule, {})
    const clean = (stage: string) => () => backend.cleanJobsByState(stage, Date.now(), random.pick([0, 2]))
    return random.pick<() => Promise<unknown>>([
      schedule,
      schedule,
      schedule,
      clean('failed'),
      clean('failed'),
      clean('completed'),
      () => backend.removeJobScheduler(SCHEDULER),
      () => backend.remove(id, random.chance(0.5)),
      () => backend.remove(id, true),
      () => backend.removeUnprocessedChildren(id),
      () => backend.retryFinishedJobs('failed'),
      () => backend.drain(random.chance(0.5)),
      () => backend.addLog(id, 'a row'),
      () => backend.setQueueMeta({ max: 3, duration: engine.aliveMs / 4 }),
      async () => {
        await backend.pause(true)
        if (random.chance(0.3)) await backend.obliterate({ force: true, count: 1_000 })
        await backend.pause(false)
      },
    ])()
  }
}
