// The worker threads of one worker, so that CPU-bound jobs don't block the node. Threads are started on demand and
// reused. A job runs only in a thread that has loaded the module, so a slow or failed load costs it neither time nor an
// attempt. A failed load is retried with a backoff.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Clock, Timer } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import { refuse } from '../../base/option-checks.js'
import { Thread } from './thread.js'
import type { RunningJob } from './types.js'

/** The backoff after a failed load, in ms. It doubles from `first` to `last`. */
const RETRY_MS = { first: 1_000, last: 60_000 }
/** A start that takes this long is logged, in ms. It is never ended, because some modules need minutes to load. */
const SLOW_START_MS = 10_000

const NOT_LOADED =
  'The module of a worker could not be loaded: it is tried again, and only the threads that have loaded it take jobs'
const SLOW_START = `The module of a worker is still loading after ${SLOW_START_MS / 1_000} s, and jobs wait for it: check what it awaits at its top level`
const CRASHED =
  'A job thread ended unexpectedly. The error may belong to an earlier job: look for a missing await, or an emitter without an error listener'

export interface ThreadsOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** The fields of every log line. */
  readonly fields: object
}

export class Threads {
  /** Called when a thread has become idle or ended, or `capacity` has changed. */
  onChange: () => void = () => {}
  readonly #url: string
  readonly #options: ThreadsOptions
  readonly #all = new Set<Thread>()
  /** The backoff, from a failed load until the next successful one; otherwise 0. */
  #retryMs = 0
  #retryTimer: Timer | null = null
  #hasLoaded = false
  #isClosed = false

  /** @throws RaftError RAFT_INVALID_OPTION if the file doesn't exist */
  constructor(url: URL, options: ThreadsOptions) {
    if (url.protocol === 'file:' && !existsSync(fileURLToPath(url.href))) {
      refuse(
        `work is given ${url.href}, and there is no such file: name the module as it is after the build, with its extension`,
      )
    }
    this.#url = url.href
    this.#options = options
  }

  /** Whether the latest load has failed. */
  get isFailing(): boolean {
    return this.#retryMs > 0
  }

  /** How many jobs can run at a time. Unless the module is known to load, only the existing threads count. */
  get capacity(): number {
    if (this.#hasLoaded && !this.isFailing) return Number.POSITIVE_INFINITY
    return [...this.#all].filter(({ state }) => state !== 'loading').length
  }

  /** Returns whether a thread is idle. If not, starts one, unless there are enough for this many jobs or loads fail. */
  prepare(jobCount: number): boolean {
    if (this.#idle !== undefined) return true
    if (this.#all.size < jobCount && !this.isFailing) this.#start()
    return false
  }

  /** Runs a job. Call it only right after `prepare` has returned true. */
  readonly run = (job: RunningJob<unknown>): Promise<unknown> => {
    job.signal.throwIfAborted()
    return (this.#idle as Thread).run(job, this.#options.clock).finally(this.onChange)
  }

  /**
   * Terminates all threads without waiting, because a thread inside a native call only exits when that call returns.
   */
  close(): void {
    this.#isClosed = true
    this.#retryTimer?.cancel()
    for (const thread of this.#all) thread.end(new Error('its worker has stopped'))
  }

  get #idle(): Thread | undefined {
    return [...this.#all].find(({ state }) => state === 'idle')
  }

  #start(): void {
    if (this.#isClosed) return
    const { clock, logger, fields } = this.#options
    const timer = clock.schedule(clock.now() + SLOW_START_MS, () => logger.warn(fields, SLOW_START))
    const thread: Thread = new Thread(this.#url, {
      onCrash: (error) => reportError(logger, fields, CRASHED, error),
      onEnd: () => {
        this.#all.delete(thread)
        // A failed load is announced below, once the backoff prevents an immediate restart.
        if (thread.state !== 'loading') this.onChange()
      },
    })
    this.#all.add(thread)
    void thread
      .load()
      .then(
        () => this.#onLoaded(),
        (error: unknown) => this.#onLoadFailed(error),
      )
      .finally(() => {
        timer.cancel()
        this.onChange()
      })
  }

  #onLoaded(): void {
    this.#hasLoaded = true
    this.#retryMs = 0
    this.#retryTimer?.cancel()
    this.#retryTimer = null
  }

  #onLoadFailed(error: unknown): void {
    // Threads that were started together fail together, and share one retry.
    if (this.#isClosed || this.#retryTimer !== null) return
    const { clock, logger, fields } = this.#options
    const retryMs = Math.min(2 * this.#retryMs || RETRY_MS.first, RETRY_MS.last)
    this.#retryMs = retryMs
    this.#retryTimer = clock.schedule(clock.now() + retryMs, () => {
      this.#retryTimer = null
      this.#start()
    })
    reportError(logger, { ...fields, retryMs }, NOT_LOADED, error)
  }
}
