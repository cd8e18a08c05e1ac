// A BullMQ worker of one process, from its start until it stops. The worker calls the production backend in the same
// order as BullMQ's Worker. It never renews a lock, so slow jobs stall.
import { type Backend, type BackendFactory, type JobJson } from './bull-producer.js'
import { attempt, type DataProcess, pause, work } from './tasks.js'

type Job = Parameters<Backend['moveToCompleted']>[0]

/** BullMQ's default `drainDelay`. */
const WAIT_SECONDS = 5

export class BullWorker {
  readonly #process: DataProcess
  readonly #backend: Backend
  readonly #concurrency: number
  readonly #running = new Set<Promise<unknown>>()
  #lastToken = 0

  constructor(process: DataProcess, factory: BackendFactory, queue: string) {
    const { random, engine } = process
    this.#process = process
    this.#concurrency = random.integer(1, 3)
    const keep = () => random.pick([undefined, undefined, { count: 0 }, { count: 1 }, { count: 2 }, { age: 1 }])
    const options = {
      concurrency: this.#concurrency,
      lockDuration: engine.aliveMs,
      maxStalledCount: random.pick([0, 1, 1]),
      removeOnComplete: keep(),
      removeOnFail: keep(),
      limiter: random.chance(0.15) ? { max: 2, duration: engine.aliveMs / 8 } : undefined,
    }
    this.#backend = factory(queue, options, { withBlockingConnection: true })
  }

  get isBusy(): boolean {
    return this.#running.size > 0
  }

  begin(): void {
    void this.#loop(() => this.#fetch())
    void this.#loop(async () => {
      await pause(this.#process, this.#process.engine.aliveMs)
      await this.#backend.moveStalledJobsToWait()
    })
  }

  async #loop(step: () => Promise<void>): Promise<void> {
    const process = this.#process
    await attempt(process, 'bullmq.work', () => this.#backend.waitUntilReady())
    while (!process.engine.liveness.isClosed) {
      const isDone = await attempt(process, 'bullmq.work', () => step().then(() => true))
      if (isDone === undefined) await pause(process, process.engine.aliveMs)
    }
  }

  async #fetch(): Promise<void> {
    if (this.#running.size >= this.#concurrency) return void (await Promise.race(this.#running))
    const token = `token ${++this.#lastToken}`
    const [job, , limitedMs] = (await this.#backend.moveToActive(token)) as [JobJson | null, unknown, number]
    if (job === null) {
      return void (await (limitedMs > 0 ? pause(this.#process, limitedMs) : this.#backend.waitForJob(WAIT_SECONDS)))
    }
    const running: Promise<unknown> = attempt(this.#process, 'bullmq.run', async () => {
      for (let next: JobJson | null = job; next !== null;) next = await this.#run(next, token)
    }).then(() => this.#running.delete(running))
    this.#running.add(running)
  }

  /** Runs a job. Finishing a job can also fetch the next job, which is then returned. */
  async #run(json: JobJson, token: string): Promise<JobJson | null> {
    const { random, engine, world } = this.#process
    const backend = this.#backend
    const job = json as unknown as Job
    const nextOf = (result: unknown): JobJson | null => (result as (JobJson | null)[])[0] ?? null
    const fail = async (reason: string): Promise<JobJson | null> =>
      nextOf((await backend.moveToFailed(job, reason, undefined as never, token, true)).result)
    if (json.repeatJobKey !== undefined) {
      world.coverage.count('data.bullmq.scheduled')
      await backend.updateJobSchedulerNextMillis(json.repeatJobKey, 0, '{}', {}, json.id)
    }
    if (json.deferredFailure !== undefined) return fail(json.deferredFailure)
    await work(this.#process)
    if (json.name === 'plain' || (json.name === 'flaky' && random.chance(0.5))) {
      const result = 'r'.repeat(random.pick([0, 200]))
      // If the backend refuses to complete the job, mark the job as failed, as BullMQ's Worker does.
      return backend.moveToCompleted(job, result, undefined as never, token, true).then(
        (finished) => nextOf(finished.result),
        () => fail('its completion was refused'),
      )
    }
    if (json.attemptsMade + 1 >= (json.opts.attempts ?? 1)) return fail('this job fails on purpose')
    const fieldsToUpdate = { failedReason: 'this run fails on purpose' }
    if (random.chance(0.5)) await backend.retryJob(json.id, false, token, { fieldsToUpdate })
    else await backend.moveToDelayed(json.id, Date.now(), engine.aliveMs / 10, token, { fieldsToUpdate })
    return null
  }
}
