// Runs jobs in worker threads, one job per thread at a time, so that CPU-bound jobs don't block the node. Threads are
// started on demand and reused. A thread that fails or ignores its signal is terminated, and the next job gets a new
// one.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import type { RaftError } from '../../errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import { refuse } from '../../option-checks.js'
import { ABORT_GRACE_MS, UncloneableValue } from './job-run.js'
import { type FromThread, THREAD_PROGRAM, type ThreadData, type ToThread } from './thread-program.js'
import type { RunningJob } from './types.js'

export class Threads {
  readonly #url: string
  readonly #clock: Clock
  readonly #all = new Set<Thread>()
  #idle: Thread[] = []

  /** @throws RaftError RAFT_INVALID_OPTION if the file doesn't exist */
  constructor(url: URL, clock: Clock) {
    if (url.protocol === 'file:' && !existsSync(fileURLToPath(url.href))) {
      refuse(
        `work is given ${url.href}, and there is no such file: name the module as it is after the build, with its extension`,
      )
    }
    this.#url = url.href
    this.#clock = clock
  }

  /**
   * Starts the first thread, and rejects if the module can't be loaded. Call it before taking jobs, because a broken
   * module would use up every job's attempts.
   */
  async open(): Promise<void> {
    this.#idle.push(await this.#start())
  }

  readonly run = async (job: RunningJob<unknown>): Promise<unknown> => {
    this.#idle = this.#idle.filter((each) => this.#all.has(each))
    const thread = this.#idle.pop() ?? (await this.#start())
    try {
      job.signal.throwIfAborted()
      return await thread.run(job, this.#clock)
    } finally {
      this.#idle.push(thread)
    }
  }

  /**
   * Terminates all threads without waiting, because a thread inside a native call only exits when that call returns.
   */
  close(): void {
    for (const thread of this.#all) thread.end(new Error('its worker has stopped'))
  }

  async #start(): Promise<Thread> {
    const thread: Thread = new Thread(this.#url, () => this.#all.delete(thread))
    this.#all.add(thread)
    try {
      await thread.nextReply()
    } catch (error) {
      thread.end(error)
      throw error
    }
    return thread
  }
}

class Thread {
  readonly #worker: Worker
  readonly #aborted = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  readonly #onEnd: () => void
  #waiting: { readonly resolve: (value: unknown) => void; readonly reject: (error: unknown) => void } | null = null
  #job: RunningJob<unknown> | null = null

  constructor(url: string, onEnd: () => void) {
    const workerData: ThreadData = { url, aborted: this.#aborted }
    this.#onEnd = onEnd
    this.#worker = new Worker(THREAD_PROGRAM, { eval: true, workerData })
    this.#worker.on('message', (threadMessage: FromThread) => this.#onMessage(threadMessage))
    this.#worker.on('error', (error) => this.end(error))
    this.#worker.on('exit', (code) => this.end(new Error(`its thread ended with exit code ${code}`)))
  }

  /** Waits for the thread's next message about its startup or its job. */
  nextReply(): Promise<unknown> {
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }))
  }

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
    this.#job = job
    signal.addEventListener('abort', onAbort)
    this.#send({ type: 'run', id, data, attempt, token })
    try {
      return await this.nextReply()
    } finally {
      this.#job = null
      timer?.cancel()
      signal.removeEventListener('abort', onAbort)
    }
  }

  end(reason: unknown): void {
    this.#onEnd()
    this.#waiting?.reject(reason)
    this.#worker.unref()
    void this.#worker.terminate()
  }

  #send(threadMessage: ToThread): void {
    this.#worker.postMessage(threadMessage)
  }

  #onMessage(threadMessage: FromThread): void {
    if (threadMessage?.type === 'ready') this.#waiting?.resolve(undefined)
    else if (threadMessage?.type === 'done') this.#waiting?.resolve(valueIn(threadMessage, threadMessage.result))
    else if (threadMessage?.type === 'failed') this.#waiting?.reject(Object.assign(new Error(), threadMessage.error))
    else if (threadMessage?.type === 'progress' && threadMessage.token === this.#job?.token) {
      this.#job.progress(valueIn(threadMessage, threadMessage.value))
    }
  }
}

function valueIn({ cloneError }: { readonly cloneError?: string }, value: unknown): unknown {
  return cloneError === undefined ? value : new UncloneableValue(cloneError)
}
