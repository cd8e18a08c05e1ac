// One worker thread, which loads the job module and then runs one job at a time. It is terminated if it fails, or if a
// job ignores its signal.
import { Worker } from 'node:worker_threads'
import type { RaftError } from '../../base/errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import { ABORT_GRACE_MS, NOT_STARTED, UncloneableValue } from './job-run.js'
import { type FromThread, THREAD_PROGRAM, type ThreadData, type ToThread } from './thread-program.js'
import type { RunningJob } from './types.js'

export interface ThreadListeners {
  /** The thread ended by itself after it had loaded the module. */
  onCrash(error: unknown): void
  onEnd(): void
}

export class Thread {
  /** Keeps its last value when the thread ends. */
  state: 'loading' | 'idle' | 'busy' = 'loading'
  readonly #listeners: ThreadListeners
  readonly #aborted = sharedFlag()
  readonly #started = sharedFlag()
  /** Null before `load`, and once the thread has ended. */
  #worker: Worker | null = null
  #waiting: { readonly resolve: (value: unknown) => void; readonly reject: (error: unknown) => void } | null = null
  #job: RunningJob<unknown> | null = null

  constructor(listeners: ThreadListeners) {
    this.#listeners = listeners
  }

  /** Starts the thread. Rejects, and ends it, if it can't be started or can't load the module. */
  async load(module: Omit<ThreadData, 'aborted' | 'started'>): Promise<void> {
    const workerData: ThreadData = { ...module, aborted: this.#aborted, started: this.#started }
    let fatalError: unknown
    try {
      this.#worker = new Worker(THREAD_PROGRAM, { eval: true, workerData })
        .on('message', (threadMessage: FromThread) => this.#onMessage(threadMessage))
        // This event can overtake the thread's last messages, such as a job's result. The exit can't.
        .on('error', (error) => (fatalError = error))
        .on(
          'exit',
          (code) => this.#worker && this.#crash(fatalError ?? new Error(`its thread ended with exit code ${code}`)),
        )
      await this.#nextReply()
    } catch (error) {
      this.end(error)
      throw error
    }
  }

  /** Rejects with `NOT_STARTED` if the thread ends before it has called the job function. */
  async run(job: RunningJob<unknown>, clock: Clock): Promise<unknown> {
    const { id, data, attempt, token, signal } = job
    let timer = null as Timer | null
    const onAbort = (): void => {
      const { code, message } = signal.reason as RaftError
      Atomics.store(this.#aborted, 0, 1)
      this.#send({ type: 'abort', token, code, message })
      timer = clock.schedule(clock.now() + ABORT_GRACE_MS, () => this.end(signal.reason))
    }
    Atomics.store(this.#aborted, 0, 0)
    Atomics.store(this.#started, 0, 0)
    this.state = 'busy'
    this.#job = job
    signal.addEventListener('abort', onAbort)
    try {
      this.#send({ type: 'run', id, data, attempt, token })
      return await this.#nextReply()
    } finally {
      this.state = 'idle'
      this.#job = null
      timer?.cancel()
      signal.removeEventListener('abort', onAbort)
    }
  }

  end(reason: unknown): void {
    this.#waiting?.reject(reason)
    this.#worker?.unref()
    void this.#worker?.terminate()
    this.#worker = null
    this.#listeners.onEnd()
  }

  #crash(error: unknown): void {
    if (this.state !== 'loading') this.#listeners.onCrash(error)
    this.end(this.state === 'busy' && Atomics.load(this.#started, 0) === 0 ? NOT_STARTED : error)
  }

  /** Waits for the thread's next message about its startup or its job. */
  #nextReply(): Promise<unknown> {
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }))
  }

  #send(threadMessage: ToThread): void {
    this.#worker?.postMessage(threadMessage)
  }

  #onMessage(threadMessage: FromThread): void {
    switch (threadMessage?.type) {
      case 'ready':
        // Not after the await in `load`: a crash may be delivered before that continues.
        this.state = 'idle'
        return this.#waiting?.resolve(undefined)
      case 'done':
        return this.#waiting?.resolve(valueIn(threadMessage, threadMessage.result))
      case 'failed':
        return this.#waiting?.reject(threadMessage.error)
      case 'uncaught':
        return this.#crash(threadMessage.error)
      case 'progress':
        if (threadMessage.token === this.#job?.token) this.#job.progress(valueIn(threadMessage, threadMessage.value))
    }
  }
}

function sharedFlag(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
}

function valueIn({ cloneError }: { readonly cloneError?: string }, value: unknown): unknown {
  return cloneError === undefined ? value : new UncloneableValue(cloneError)
}
