// The queue workload of one process incarnation: it adds, cancels, retries and runs jobs. Some jobs throw, some time
// out, and some kill their process.
import type { Engine } from '../../../../dist/cluster/engine/engine.js'
import { JobError } from '../../../../dist/cluster/queues/job-error.js'
import type { Queue, RunningJob, Worker } from '../../../../dist/cluster/queues/types.js'
import { QUEUES_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { QueueChecker } from './queue-checker.js'

type Kind = 'plain' | 'flaky' | 'hopeless' | 'poison'

const KINDS: readonly Kind[] = ['plain', 'plain', 'plain', 'plain', 'flaky', 'flaky', 'hopeless', 'poison']
const IDS = ['j1', 'j2', 'j3', 'j4']

export interface QueueUserOptions {
  readonly engine: Engine
  readonly queue: Queue<Kind, void>
  readonly checker: QueueChecker
  readonly random: SimulationRandom
  readonly isOver: () => boolean
  /** Reports the start of a run to the checker. Returns a function that reports its end. */
  readonly holds: (job: RunningJob<Kind>) => () => void
  /** Simulates work of a random duration. */
  readonly work: () => Promise<void>
  /** Kills this process, which is then restarted. Null if jobs aren't allowed to do that. */
  readonly kill: (() => void) | null
  /**
   * Whether queues may never become available in this run. They can't be activated while a member is down or runs an
   * older release.
   */
  readonly mayStayUnavailable: boolean
}

export class QueueUser {
  readonly #options: QueueUserOptions
  #working: Worker | null = null
  /** An earlier run that has finished in this process. */
  #former: { readonly id: string; readonly token: number } | null = null

  constructor(options: QueueUserOptions) {
    this.#options = options
  }

  begin(): void {
    const { queue, random } = this.#options
    this.#working = queue.work((job) => this.#run(job), {
      concurrency: random.integer(1, 3),
      globalConcurrency: random.pick([undefined, undefined, 2]),
      groupConcurrency: random.pick([undefined, 1, 1]),
    })
  }

  /** Performs one random action. */
  async act(): Promise<void> {
    const { queue, random, engine, isOver } = this.#options
    if (isOver()) return
    const kind = random.integer(0, 15)
    if (kind === 0) await queue.cancel(random.pick(IDS))
    else if (kind === 1) await queue.retry(random.pick(IDS))
    else if (kind === 2) await queue.schedule('digest', { everyMs: 2 * engine.aliveMs }, 'plain')
    else if (kind === 3) {
      void this.#working?.stop()
      this.begin()
    } else if (kind < 7) await this.#finishAgain()
    else await Promise.all(Array.from({ length: random.integer(1, 3) }, () => this.#add()))
  }

  /** Removes the schedule after the fault phase, so that the queue can drain. */
  async end(): Promise<void> {
    const { engine, queue, mayStayUnavailable } = this.#options
    if (!mayStayUnavailable || engine.state.versionInForce >= QUEUES_VERSION) await queue.unschedule('digest')
  }

  async #add(): Promise<void> {
    const { queue, random, engine } = this.#options
    await queue.add(random.pick(KINDS), {
      id: random.pick([undefined, random.pick(IDS)]),
      delayMs: random.pick([0, 0, engine.aliveMs]),
      attempts: random.integer(1, 3),
      retryMs: engine.aliveMs / 10,
      timeoutMs: random.pick([undefined, undefined, engine.aliveMs]),
      priority: random.pick([0, 0, -1]),
      group: random.pick([undefined, 'g']),
    })
  }

  /** Proposes a stale `finish`, as a delayed duplicate of the command would. */
  async #finishAgain(): Promise<void> {
    const { engine, queue } = this.#options
    if (this.#former === null) return
    const { id, token } = this.#former
    if (engine.state.parts.queues.table(queue.name)?.jobs.get(id)?.run?.token === token) return
    await engine.propose('queues', { type: 'finish', queue: queue.name, id, token, how: 'returned' })
  }

  async #run(job: RunningJob<Kind>): Promise<void> {
    const { checker, random, isOver, holds, work, kill } = this.#options
    const { id, token, data, signal } = job
    const ends = holds(job)
    if (data === 'poison' && kill !== null && !isOver()) {
      kill()
      await new Promise(() => {})
    }
    if (random.chance(0.2)) job.progress(1)
    await work()
    ends()
    if (data !== 'plain') this.#former = { id, token }
    if (data === 'hopeless') {
      throw withoutStack(new JobError('this job fails on purpose', { retry: random.chance(0.7) }))
    }
    if (data === 'flaky' && random.chance(0.5)) throw withoutStack(new Error('this run fails on purpose'))
    if (!signal.aborted) checker.returned(token)
  }
}

/**
 * Strips the stack trace. A failed job's stack goes into the log, and its paths and line numbers would make a seed's
 * hash differ between machines.
 */
function withoutStack(error: Error): Error {
  return Object.assign(error, { stack: String(error) })
}
