// Detects a job that blocks the event loop. A blocked process sends no heartbeats, so it loses its locks, roles and
// jobs.
import type { Timer } from '../../interfaces/clock.js'
import { LogThrottle } from '../../node/platform/logger.js'
import { isThenable } from '../../base/promises.js'
import type { Engine } from '../engine/engine.js'
import type { Job } from '../state/queues/job.js'
import type { RunJob } from './types.js'

/** As fractions of `aliveMs`: the threshold for a warning, and the check interval while a job runs. */
const TOO_LONG = 1 / 4
const CHECK_INTERVAL = 1 / 16
const NAMED_JOBS = 3

type JobName = Pick<Job, 'queue' | 'id'>

export class BlockingDetector {
  readonly #engine: Engine
  readonly #throttle: LogThrottle
  readonly #running = new Set<JobName>()
  #checkedAt = 0
  #timer: Timer | null = null

  constructor(engine: Engine) {
    this.#engine = engine
    this.#throttle = new LogThrottle(engine.clock)
    engine.liveness.closeSignal.addEventListener('abort', () => this.#timer?.cancel())
  }

  /**
   * Wraps a job function with blocking detection. A job that returns or finishes right after a block is named as the
   * culprit; otherwise all running jobs are named.
   */
  around(queue: string, work: RunJob<unknown, unknown>): RunJob<unknown, unknown> {
    return (job) => {
      const name = { queue, id: job.id }
      this.#check(this.#running)
      let result: unknown
      try {
        result = work(job)
      } finally {
        this.#check([name])
      }
      return isThenable(result) ? this.#whileRunning(name, result) : result
    }
  }

  async #whileRunning(name: JobName, running: PromiseLike<unknown>): Promise<unknown> {
    this.#running.add(name)
    this.#scheduleCheck()
    try {
      return await running
    } finally {
      this.#running.delete(name)
      this.#check([name])
    }
  }

  #scheduleCheck(): void {
    const { clock, aliveMs, liveness } = this.#engine
    if (this.#timer !== null || this.#running.size === 0 || liveness.isClosed) return
    this.#timer = clock.schedule(clock.now() + aliveMs * CHECK_INTERVAL, () => {
      this.#timer = null
      this.#check(this.#running)
      this.#scheduleCheck()
    })
  }

  #check(suspects: Iterable<JobName>): void {
    const { clock, aliveMs, logger, node, liveness } = this.#engine
    const now = clock.now()
    const blockedMs = Math.round(now - this.#checkedAt)
    this.#checkedAt = now
    // After a close the timer no longer runs, so a long gap doesn't indicate blocking.
    if (blockedMs < aliveMs * TOO_LONG || liveness.isClosed) return
    const all = [...suspects]
    const [first] = all
    if (first === undefined || !this.#throttle.allows(first.queue)) return
    const named = all.slice(0, NAMED_JOBS).map(({ queue, id }) => `'${id}' of queue '${queue}'`)
    const job = `${named.join(' or ')}${all.length > NAMED_JOBS ? ` or one of ${all.length - NAMED_JOBS} more` : ''}`
    logger.warn(
      { node: node.id, job, blockedMs, aliveMs },
      "The event loop was blocked while a job ran. After aliveMs this process loses its locks, roles and jobs: run jobs that compute in threads, with work(new URL('./job.js', import.meta.url))",
    )
  }
}
