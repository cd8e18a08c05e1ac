// The worker threads of one worker, so that CPU-bound jobs don't block the node. Threads are started on demand and
// reused. A job runs only in a thread that has loaded the module, so a slow or failed load costs it neither time nor an
// attempt. A failed load is retried with a backoff. A slow load may hang, so further ones are started beside it.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Clock, Timer } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import { reportError } from '../../node/platform/fallback-logger.js'
import { reasonOf } from '../../base/thrown.js'
import { refuse } from '../../base/option-checks.js'
import { Thread } from './thread.js'
import type { RunningJob } from './types.js'

/** The backoff after a failed load, in ms. It doubles from `first` to `last`. */
const RETRY_MS = { first: 1_000, last: 60_000 }
/** A start that takes this long is logged, in ms. It is never ended, because some modules need minutes to load. */
const SLOW_START_MS = 10_000
/** While a start is slow, another thread is started after `first` ms, and then every `next` ms. */
const EXTRA_START_MS = { first: 1_000, next: 300_000 }

const NOT_LOADED =
  'The module of a worker could not be loaded: it is tried again, and only the threads that have loaded it take jobs'
const SLOW_START = `The module of a worker is still loading after ${SLOW_START_MS / 1_000} s, so only the threads that have loaded it take jobs: check what it awaits at its top level`
const CRASHED =
  'A job thread ended unexpectedly. The error may belong to an earlier job: look for a missing await, or an emitter without an error listener'

export interface ThreadsOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly concurrency: number
  /** The fields of every log line. */
  readonly fields: object
}

export class Threads {
  /** Called when a thread has become idle or ended, or `capacity` has changed. */
  onChange: () => void = () => {}
  readonly #url: string
  readonly #options: ThreadsOptions
  readonly #all = new Set<Thread>()
  /** The threads that have been loading for longer than `SLOW_START_MS`, unless they are in `#hung`. */
  readonly #slow = new Set<Thread>()
  /** The slow threads that a later start has overtaken. They keep loading, but are replaced. */
  readonly #hung = new Set<Thread>()
  /** Enough to replace every thread once. At this bound no thread is started, and hung ones reduce `capacity`. */
  readonly #maxThreads: number
  #extraTimer: Timer | null = null
  /** The backoff, from a failed load until the next successful one; otherwise 0. */
  #retryMs = 0
  #retryTimer: Timer | null = null
  /** Whether the module needs tsx. Null until it has loaded. */
  #usesTsx: boolean | null = null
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
    this.#maxThreads = 2 * options.concurrency + 2
  }

  /** Whether the latest load has failed, or one is slow. No job should then wait for a new thread. */
  get isDegraded(): boolean {
    return this.#retryMs > 0 || this.#slow.size > 0
  }

  /** How many jobs can run at a time. Unless the module is known to load, only the existing threads count. */
  get capacity(): number {
    return this.#usesTsx === null || this.isDegraded ? this.#loadedCount : this.#maxThreads - this.#hung.size
  }

  /** Returns whether a thread is idle. If not, starts one, unless there are enough for this many jobs or `isDegraded`. */
  prepare(jobCount: number): boolean {
    if (this.#idle !== undefined) return true
    if (this.#all.size - this.#hung.size < jobCount && !this.isDegraded) this.#start()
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

  get #loadedCount(): number {
    return [...this.#all].filter(({ state }) => state !== 'loading').length
  }

  /**
   * Starts a thread. Tsx comes second, because it fails on some modules that Node.js can load, and in a new thread,
   * because a thread caches a failed import.
   * @param nativeError - why the module has just failed to load without tsx
   */
  #start(nativeError?: string): void {
    if (this.#isClosed || this.#all.size >= this.#maxThreads) return
    const { clock, logger, fields } = this.#options
    const usesTsx = this.#usesTsx ?? nativeError !== undefined
    const tsx = tsxLoader()
    const slowBefore = [...this.#slow]
    const timer = clock.schedule(clock.now() + SLOW_START_MS, () => this.#onSlow(thread))
    const thread: Thread = new Thread({
      onCrash: (error) => reportError(logger, fields, CRASHED, error),
      onEnd: () => {
        this.#all.delete(thread)
        // A failed load is announced below, once the backoff prevents an immediate restart.
        if (thread.state !== 'loading') this.onChange()
      },
    })
    this.#all.add(thread)
    void thread
      .load({ url: this.#url, tsx: usesTsx ? tsx : undefined, nativeError })
      .then(
        () => this.#onLoaded(usesTsx, slowBefore),
        (error: unknown) => {
          if (tsx !== undefined && !usesTsx && this.#usesTsx === null) this.#start(reasonOf(error))
          else this.#onLoadFailed(error)
        },
      )
      .finally(() => {
        timer.cancel()
        this.#slow.delete(thread)
        this.#hung.delete(thread)
        if (this.#slow.size === 0) this.#extraTimer?.cancel()
        this.onChange()
      })
  }

  #onSlow(thread: Thread): void {
    if (this.#slow.size === 0) {
      this.#options.logger.warn(this.#options.fields, SLOW_START)
      this.#startExtraAfter(EXTRA_START_MS.first)
    }
    this.#slow.add(thread)
    this.onChange()
  }

  #startExtraAfter(delayMs: number): void {
    const { clock } = this.#options
    this.#extraTimer = clock.schedule(clock.now() + delayMs, () => {
      this.#start()
      this.#startExtraAfter(EXTRA_START_MS.next)
    })
  }

  /** @param slowBefore - the threads that were slow already when this one started */
  #onLoaded(usesTsx: boolean, slowBefore: readonly Thread[]): void {
    for (const thread of slowBefore) if (this.#slow.delete(thread)) this.#hung.add(thread)
    // Both a slow start and the extra one may succeed.
    if (this.#loadedCount > this.#options.concurrency) this.#idle?.end(null)
    this.#usesTsx = usesTsx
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

/** Returns the loader of tsx, if this program runs under it. */
function tsxLoader(): string | undefined {
  return [...process.execArgv, ...(process.env['NODE_OPTIONS'] ?? '').split(' ')]
    .map((word) => word.replace(/^--[\w-]+=/, ''))
    .find((word) => /^tsx($|\/)|[\\/]tsx[\\/]dist[\\/]/.test(word))
}
